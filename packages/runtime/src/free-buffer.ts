// Frees a large buffer at once. V8 frees unreferenced buffers late, and marks its whole heap each
// time that they have grown by about 8 MiB: for large values, that cost more than all copies.

import { isSharedArrayBuffer } from 'node:util/types'
import { MessageChannel, type MessagePort } from 'node:worker_threads'

/** Freeing a smaller buffer costs more than collecting it. */
export const FREED_BYTES_MIN: number = 16 * 1024

let closedPort: MessagePort | undefined

/**
 * Only the owner of `bytes` may call it, after the last use. All views of the buffer are empty
 * afterwards, so a late reader never sees other data. A small buffer, or a view of a part of one,
 * is left to the garbage collector.
 */
export function freeBuffer(bytes: Uint8Array): void {
  if (bytes.length < FREED_BYTES_MIN) return
  const { buffer } = bytes
  if (bytes.length !== buffer.byteLength || isSharedArrayBuffer(buffer)) return
  // Node 20 lacks `ArrayBuffer.prototype.transfer`. A closed port detaches what is transferred to
  // it, and drops it (HTML standard, "message port post message steps").
  closedPort ??= createClosedPort()
  closedPort.postMessage(undefined, [buffer])
}

function createClosedPort(): MessagePort {
  const { port1 } = new MessageChannel()
  port1.close()
  return port1
}
