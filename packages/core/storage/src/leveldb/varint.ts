// LevelDB's variable-length integers: seven bits in each byte, the lowest first.

/**
 * Returns the integer at `offset`, and the offset after it. It does not check for truncation,
 * because callers have verified a checksum of the bytes.
 */
export function readVarint(bytes: Uint8Array, offset: number): { value: number; end: number } {
  let value = 0
  let end = offset
  for (let scale = 1; end < bytes.length; scale *= 128) {
    const byte = bytes[end++] as number
    value += (byte & 0x7f) * scale
    if (byte < 0x80) break
  }
  return { value, end }
}
