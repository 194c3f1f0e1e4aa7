// The variable-length integers of SQLite's file format, which FTS5 shares, and those of FTS3, which
// have their lowest bits first.

/** A signed 64-bit integer. It is a number if that is exact, so equal values are identical. */
export type Int64 = number | bigint

/** Thrown for bytes that violate the format of a file or of an index. */
export class DamagedFile extends Error {}

const SAFE = BigInt(Number.MAX_SAFE_INTEGER)

export function toInt64(value: bigint): Int64 {
  const signed = BigInt.asIntN(64, value)
  return signed >= -SAFE && signed <= SAFE ? Number(signed) : signed
}

/** Returns `a + sign * b`, which wraps around as in C. */
export function addInt64(a: Int64, b: Int64, sign: 1 | -1 = 1): Int64 {
  if (typeof a === 'number' && typeof b === 'number' && Number.isSafeInteger(a + sign * b))
    return a + sign * b
  return toInt64(BigInt(a) + BigInt(sign) * BigInt(b))
}

/** All methods throw DamagedFile instead of reading beyond `end`. */
export class ByteReader {
  readonly bytes: Buffer
  at: number
  readonly end: number

  constructor(bytes: Buffer, at: number = 0, end: number = bytes.length) {
    if (end > bytes.length) throw new DamagedFile()
    this.bytes = bytes
    this.at = at
    this.end = end
  }

  get isAtEnd(): boolean {
    return this.at >= this.end
  }

  byte(): number {
    if (this.at >= this.end) throw new DamagedFile()
    return this.bytes[this.at++]!
  }

  varint(): Int64 {
    let value = 0
    for (let i = 0; i < 7; i++) {
      const byte = this.byte()
      value = value * 128 + (byte & 127)
      if (byte < 128) return value
    }
    const eighth = this.byte()
    const high = (BigInt(value) << 7n) | BigInt(eighth & 127)
    return toInt64(eighth < 128 ? high : (high << 8n) | BigInt(this.byte()))
  }

  lowFirstVarint(): Int64 {
    let value = 0
    for (let factor = 1; factor < 2 ** 49; factor *= 128) {
      const byte = this.byte()
      value += (byte & 127) * factor
      if (byte < 128) return value
    }
    let large = BigInt(value)
    for (let shift = 49n, byte = 128; byte >= 128 && shift < 70n; shift += 7n)
      large |= BigInt((byte = this.byte()) & 127) << shift
    return toInt64(large)
  }

  /** Moves over `count` bytes, and returns their start. */
  skip(count: number): number {
    if (count > this.end - this.at) throw new DamagedFile()
    return (this.at += count) - count
  }

  /** Reads bytes as a string with one character for each, which sorts as they do. */
  latin1(count: number): string {
    return this.bytes.toString('latin1', this.skip(count), this.at)
  }
}

/** @throws DamagedFile unless the value can be a length or a count */
export function toCount(value: unknown): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= 0) return value
  throw new DamagedFile()
}

export class ByteWriter {
  length = 0
  #bytes = Buffer.alloc(64)

  byte(value: number): void {
    this.#reserve(1)
    this.#bytes[this.length++] = value
  }

  /** @param bytesMin pads the integer with leading zeros to this size, which SQLite accepts */
  varint(value: Int64, bytesMin: number = 1): void {
    if (typeof value === 'number' && value >= 0 && bytesMin < 9) {
      let count = bytesMin
      while (value >= 128 ** count) count++
      while (--count > 0) this.byte((Math.floor(value / 128 ** count) % 128) | 128)
      return this.byte(value % 128)
    }
    const bits = BigInt.asUintN(64, BigInt(value))
    const isLong = bits >> 56n > 0n || bytesMin === 9
    for (let shift = isLong ? 57n : 49n; shift > 7n - BigInt(!isLong); shift -= 7n)
      this.byte(Number((bits >> shift) & 127n) | 128)
    this.byte(Number(bits & (isLong ? 255n : 127n)))
  }

  lowFirstVarint(value: Int64): void {
    if (typeof value === 'number' && value >= 0) {
      for (; value >= 128; value = Math.floor(value / 128)) this.byte((value % 128) | 128)
      return this.byte(value)
    }
    let bits = BigInt.asUintN(64, BigInt(value))
    for (; bits >= 128n; bits >>= 7n) this.byte(Number(bits & 127n) | 128)
    this.byte(Number(bits))
  }

  append(source: Uint8Array, start: number = 0, end: number = source.length): void {
    this.#reserve(end - start)
    // Most position lists have a few bytes, for which a view would cost more than the copy.
    if (end - start < 32) for (let i = start; i < end; i++) this.#bytes[this.length++] = source[i]!
    else {
      this.#bytes.set(source.subarray(start, end), this.length)
      this.length += end - start
    }
  }

  latin1(text: string): void {
    this.#reserve(text.length)
    this.length += this.#bytes.write(text, this.length, 'latin1')
  }

  /** Returns a copy of the bytes, and starts again. */
  take(): Buffer {
    const taken = Buffer.from(this.#bytes.subarray(0, this.length))
    this.length = 0
    return taken
  }

  #reserve(count: number): void {
    if (this.length + count <= this.#bytes.length) return
    this.#bytes = Buffer.concat([this.#bytes.subarray(0, this.length)], 2 * (this.length + count))
  }
}
