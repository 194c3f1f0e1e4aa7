/**
 * The bits in one word of the bitmap. With 30 bits a word is a small integer for V8, which a Map
 * stores without allocating an object.
 */
const WORD_BITS = 30
/** The words are spread over several Maps, because a Map can hold at most 2^24 entries. */
const WORDS_PER_MAP = 2 ** 20

/**
 * A set of block numbers, as a sparse bitmap. The numbers in use become sparse over time, so its
 * memory depends on the number of members and not on the highest number.
 */
export class BlockSet {
  readonly #maps = new Map<number, Map<number, number>>()
  size: number = 0

  /** Adds a block. Returns false if it was already in the set. */
  add(block: number): boolean {
    if (this.has(block)) return false
    const word = Math.floor(block / WORD_BITS)
    const part = Math.floor(word / WORDS_PER_MAP)
    const words = this.#maps.get(part) ?? new Map<number, number>()
    this.#maps.set(part, words)
    words.set(word, (words.get(word) ?? 0) | (1 << (block % WORD_BITS)))
    this.size++
    return true
  }

  has(block: number): boolean {
    const word = Math.floor(block / WORD_BITS)
    const bits = this.#maps.get(Math.floor(word / WORDS_PER_MAP))?.get(word) ?? 0
    return (bits & (1 << (block % WORD_BITS))) !== 0
  }
}
