// A set of page numbers with one bit for each page. Its size is bounded, because it is part of the
// replicated state: pages that are 2 GiB apart share a bit, so it may contain more than was added.

const BITS_MAX = 1 << 19

/** Returns an empty bitmap. Page numbers above `pageCount` may be ignored when they are added. */
export function createBitmap(pageCount: number): Uint8Array {
  return new Uint8Array(Math.ceil(Math.min(pageCount + 1, BITS_MAX) / 8))
}

export function addPages(bitmap: Uint8Array, first: number, last: number): void {
  for (let pgno = first; pgno <= last && pgno < first + BITS_MAX; pgno++) {
    const at = (pgno % BITS_MAX) >> 3
    if (at < bitmap.length) bitmap[at]! |= 1 << (pgno % 8)
  }
}

export function hasAnyPage(bitmap: Uint8Array, first: number, last: number): boolean {
  for (let pgno = first; pgno <= last && pgno < first + BITS_MAX; pgno++) {
    const at = (pgno % BITS_MAX) >> 3
    if (at < bitmap.length && bitmap[at]! & (1 << (pgno % 8))) return true
  }
  return false
}

export function uniteBitmaps(a?: Uint8Array, b?: Uint8Array): Uint8Array | undefined {
  if (!a || !b) return a ?? b
  const [short, long] = a.length < b.length ? [a, b] : [b, a]
  return long.map((bits, at) => bits | (short[at] ?? 0))
}
