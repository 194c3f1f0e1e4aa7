/** Returns a Buffer over the same memory. Unlike `Buffer.from(bytes)`, it copies nothing. */
export function toBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

export function toHex(bytes: Uint8Array): string {
  return toBuffer(bytes).toString('hex')
}
