// Computes the same as PostgreSQL's hashtextextended(), which is Bob Jenkins's lookup3 with a 64-bit
// seed. It is the only hash that PostgreSQL computes much faster than it sends a value, and it
// cannot change, because hash partitioning depends on it.

const rotate = (x: number, bits: number): number => (x << bits) | (x >>> (32 - bits))

/** Holds the last result as two 32-bit halves, because a bigint for each value would be slow. */
export class TextHash {
  high = 0
  low = 0
  #a = 0
  #b = 0
  #c = 0

  compute(data: DataView, start: number, length: number, seedHigh: number, seedLow: number): void {
    this.#a = this.#b = this.#c = (0x9e37_79b9 + 3_923_095 + length) | 0
    if (seedHigh !== 0 || seedLow !== 0) this.#mix(seedHigh, seedLow, 0)
    let at = start
    const end = start + length
    for (; at + 12 <= end; at += 12)
      this.#mix(data.getInt32(at, true), data.getInt32(at + 4, true), data.getInt32(at + 8, true))
    let a = this.#a
    let b = this.#b
    let c = this.#c
    for (let i = 0; at + i < end; i++) {
      const byte = data.getUint8(at + i)
      if (i < 4) a = (a + (byte << (8 * i))) | 0
      else if (i < 8) b = (b + (byte << (8 * (i - 4)))) | 0
      else c = (c + (byte << (8 * (i - 7)))) | 0
    }
    c = ((c ^ b) - rotate(b, 14)) | 0
    a = ((a ^ c) - rotate(c, 11)) | 0
    b = ((b ^ a) - rotate(a, 25)) | 0
    c = ((c ^ b) - rotate(b, 16)) | 0
    a = ((a ^ c) - rotate(c, 4)) | 0
    this.high = ((b ^ a) - rotate(a, 14)) | 0
    this.low = ((c ^ this.high) - rotate(this.high, 24)) | 0
  }

  #mix(x: number, y: number, z: number): void {
    let a = (this.#a + x) | 0
    let b = (this.#b + y) | 0
    let c = (this.#c + z) | 0
    a = (a - c) ^ rotate(c, 4)
    c = (c + b) | 0
    b = (b - a) ^ rotate(a, 6)
    a = (a + c) | 0
    c = (c - b) ^ rotate(b, 8)
    b = (b + a) | 0
    a = (a - c) ^ rotate(c, 16)
    c = (c + b) | 0
    b = (b - a) ^ rotate(a, 19)
    a = (a + c) | 0
    this.#c = (c - b) ^ rotate(b, 4)
    this.#b = (b + a) | 0
    this.#a = a
  }
}
