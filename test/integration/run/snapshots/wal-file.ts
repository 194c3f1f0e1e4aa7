// Builds write-ahead logs frame by frame: https://sqlite.org/fileformat.html#the_write_ahead_log

const PAGE_BYTES = 4_096
export const FRAME_BYTES = 24 + PAGE_BYTES

/** Each letter of `frames` is the content of one frame. A capital letter is a commit. */
export function walOf(frames: string, salt = 1): Buffer {
  let [first, second] = [0, 0]
  const checksum = (...parts: Buffer[]): Buffer => {
    const bytes = Buffer.concat(parts)
    for (let at = 0; at < bytes.length; at += 8) {
      first = (first + bytes.readUInt32LE(at) + second) >>> 0
      second = (second + bytes.readUInt32LE(at + 4) + first) >>> 0
    }
    return words(first, second)
  }
  const header = words(0x377f0682, 3_007_000, PAGE_BYTES, 0, salt, salt)
  const parts = [header, checksum(header)]
  for (const letter of frames) {
    const start = words(1, letter === letter.toUpperCase() ? 1 : 0)
    const page = Buffer.alloc(PAGE_BYTES, letter)
    parts.push(start, words(salt, salt), checksum(start, page), page)
  }
  return Buffer.concat(parts)
}

function words(...values: number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length)
  for (const [i, value] of values.entries()) bytes.writeUInt32BE(value, 4 * i)
  return bytes
}
