// The parts of a browser that this folder uses. They are declared here because the types of the DOM
// contradict those of Node, with which the rest of the package is compiled.

/** A worker as its page sees it, the page as its worker sees it, or a BroadcastChannel. */
export interface Port<Sent, Received> {
  postMessage(message: Sent): void
  addEventListener(type: 'message', listener: (event: { data: Received }) => void): void
}

export interface Channel<Sent, Received = never> extends Port<Sent, Received> {
  close(): void
}

export interface Directory {
  getDirectoryHandle(name: string, options: { create: boolean }): Promise<Directory>
  values(): AsyncIterable<{ createSyncAccessHandle(): Promise<{ close(): void }> }>
}

export interface IdbRequest<T> {
  readonly result: T
  readonly error: Error
  onsuccess: () => void
  onerror: () => void
}

export interface IdbStore {
  get(key: unknown): IdbRequest<Uint8Array | undefined>
  openKeyCursor(range: unknown, direction: 'prev'): IdbRequest<{ key: [string, number] } | null>
  put(value: Uint8Array, key: unknown): void
  delete(range: unknown): void
}

export interface IdbDatabase {
  createObjectStore(name: string): void
  transaction(
    store: string,
    mode: 'readonly' | 'readwrite',
    options?: { durability: 'strict' },
  ): {
    readonly error: Error
    oncomplete: () => void
    onabort: () => void
    objectStore(name: string): IdbStore
    abort(): void
  }
  close(): void
}

interface Platform {
  readonly isSecureContext?: boolean
  readonly document: { readonly baseURI: string }
  readonly navigator: {
    readonly locks: {
      request(
        name: string,
        options: { signal?: AbortSignal; ifAvailable?: boolean },
        held: (lock: unknown) => unknown,
      ): Promise<void>
    }
    readonly storage: { persist?(): Promise<boolean>; getDirectory(): Promise<Directory> }
  }
  readonly performance: {
    getEntriesByType(type: 'resource'): { name: string; nextHopProtocol: string }[]
  }
  readonly indexedDB: {
    open(name: string, version: number): IdbRequest<IdbDatabase> & { onupgradeneeded: () => void }
  }
  readonly IDBKeyRange: { bound(lower: unknown, upper: unknown): unknown }
  readonly BroadcastChannel: new <Sent, Received = never>(name: string) => Channel<Sent, Received>
  addEventListener(type: string, listener: () => void, options: { signal: AbortSignal }): void
}

export const platform: Platform = globalThis as unknown as Platform

/** Takes a Web Lock, and holds it until this worker ends. */
export function holdLock(name: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const held = (): Promise<never> => new Promise(() => resolve())
    platform.navigator.locks.request(name, {}, held).catch(reject)
  })
}
