// Reads /proc, where any entry can be unreadable, or vanish between two calls. See proc(5).

import { readdirSync, readFileSync } from 'node:fs'

export function listPids(): number[] {
  return listNames('/proc').map(Number).filter(Number.isInteger)
}

/** Returns no names if the directory cannot be read. */
export function listNames(directory: string): string[] {
  return ifReadable(() => readdirSync(directory)) ?? []
}

/** Returns an empty text if the file cannot be read. */
export function readText(path: string): string {
  return ifReadable(() => readFileSync(path, 'utf8')) ?? ''
}

export function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    // A lack of descriptors says nothing about the entry: a running process would count as ended.
    const { code } = error as NodeJS.ErrnoException
    if (code === 'EMFILE' || code === 'ENFILE') throw error
    return undefined
  }
}
