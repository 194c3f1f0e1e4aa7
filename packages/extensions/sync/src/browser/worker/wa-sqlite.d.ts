// The declarations of wa-sqlite 1.0.0 lack this module.

declare module 'wa-sqlite/src/examples/AccessHandlePoolVFS.js' {
  export class AccessHandlePoolVFS {
    constructor(directory: string)
    readonly name: string
    readonly isReady: Promise<void>
    getCapacity(): number
    addCapacity(files: number): Promise<number>
    xDelete(path: string, syncDirectory: number): number
    close(): Promise<void>
  }
}
