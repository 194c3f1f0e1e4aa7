// Ordinary buffers come from malloc, and glibc rarely returns their memory to the system. V8 maps a
// resizable ArrayBuffer directly, so the megabytes that a startup reads once leave nothing behind.

/// <reference lib="es2024.arraybuffer" />

import { closeSync, fstatSync, openSync, readSync } from 'node:fs'

/** A buffer that is emptied when it is disposed. */
export type TemporaryBuffer = Buffer & Disposable

function allocateTemporary(length: number): TemporaryBuffer {
  const memory = new ArrayBuffer(length, { maxByteLength: length })
  return Object.assign(Buffer.from(memory), { [Symbol.dispose]: () => memory.resize(0) })
}

export function readTemporary(file: URL): TemporaryBuffer {
  const fd = openSync(file, 'r')
  try {
    const bytes = allocateTemporary(fstatSync(fd).size)
    for (let at = 0; at < bytes.length;) {
      const count = readSync(fd, bytes, at, bytes.length - at, at)
      if (count === 0) throw new Error(`file ${String(file)} was truncated while it was read`)
      at += count
    }
    return bytes
  } finally {
    closeSync(fd)
  }
}
