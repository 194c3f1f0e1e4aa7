/** The bits of a word are small integers, which a Map stores without an object. */
const WORD_BITS = 30
/** A Map has at most 2^24 entries. */
const WORDS_PER_MAP = 2 ** 20

/** A set of block numbers. They become sparse over time, so its memory follows the members and not the highest one. */
export class BlockSet {
  readonly #maps = new Map<number, Map<number, number>>()
  size: number = 0

  /** Returns whether the block is new. */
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
