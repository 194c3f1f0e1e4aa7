// Reads frequent protobuf messages without the objects of protobufjs. It expects fields in ascending order, each at most once
// unless repeated, as all known encoders write them. For other input `isComplete` is false, and the caller uses the
// generated decoder instead, which decides what is valid.

import { assert } from '../assert.ts'
import { FRAME_FIELDS_MAX } from '../limits.ts'
import { EMPTY_BYTES } from './protobufjs-codec.ts'

const WIRE_VARINT = 0
const WIRE_BYTES = 2
/** Seven bytes hold 49 bits. Longer integers are left to the generated decoder. */
const VARINT_BYTES_MAX = 7
const UINT32_MAX = 2 ** 32 - 1
const REPLACEMENT = '\ufffd'

/** The result of `enter` for an absent message. */
export const ABSENT = -1

export class ProtobufReader {
  readonly #bytes: Uint8Array
  #at = 0
  #end: number
  #fieldsLeft: number
  #failed = false

  constructor(bytes: Uint8Array, fieldsMax: number = FRAME_FIELDS_MAX) {
    this.#bytes = bytes
    this.#end = bytes.length
    this.#fieldsLeft = fieldsMax
  }

  /** Whether the whole message was read. If not, discard the result and use the generated decoder. */
  get isComplete(): boolean {
    return !this.#failed && this.#at === this.#end
  }

  /** Whether something was in the way. */
  get hasFailed(): boolean {
    return this.#failed
  }

  /** A view of what was not read. */
  rest(): Uint8Array {
    const { buffer, byteOffset } = this.#bytes
    const view = new Uint8Array(buffer, byteOffset + this.#at, this.#end - this.#at)
    this.#at = this.#end
    return view
  }

  /** Whether this field, of bytes, text or a message, is the next one. */
  isNext(field: number): boolean {
    return this.#at < this.#end && this.#bytes[this.#at] === tagOf(field, WIRE_BYTES)
  }

  /** 0 if the field is absent. */
  number(field: number): number {
    if (this.#at >= this.#end || this.#bytes[this.#at] !== tagOf(field, WIRE_VARINT)) return 0
    this.#at++
    return this.#varint()
  }

  uint32(field: number): number {
    const value = this.number(field)
    if (value > UINT32_MAX) this.giveUp()
    return value
  }

  flag(field: number): boolean {
    return this.number(field) !== 0
  }

  /** A view; empty if the field is absent. */
  bytes(field: number): Uint8Array {
    if (!this.isNext(field)) return EMPTY_BYTES
    const length = this.#length()
    if (length === 0) return EMPTY_BYTES
    const { buffer, byteOffset } = this.#bytes
    const view = new Uint8Array(buffer, byteOffset + this.#at, length)
    this.#at += length
    return view
  }

  text(field: number): string {
    if (!this.isNext(field)) return ''
    const length = this.#length()
    if (length === 0) return ''
    const start = this.#at
    this.#at += length
    const { buffer, byteOffset } = this.#bytes
    const text = Buffer.from(buffer, byteOffset + start, length).toString()
    // Either in the text, or the result of invalid UTF-8.
    if (text.includes(REPLACEMENT)) this.giveUp()
    return text
  }

  /** Enters a nested message. Returns the argument for `leave`, or ABSENT. */
  enter(field: number): number {
    if (!this.isNext(field)) return ABSENT
    const length = this.#length()
    const outerEnd = this.#end
    this.#end = this.#at + length
    return outerEnd
  }

  leave(outerEnd: number): void {
    if (this.#at !== this.#end) this.giveUp()
    this.#end = outerEnd
  }

  /** Ends reading: the message is left to the generated decoder. */
  giveUp(): void {
    this.#failed = true
    this.#at = this.#bytes.length
  }

  /** Reads the length of the next field, which has to fit into the message. */
  #length(): number {
    this.#at++
    const length = this.#varint()
    if (length <= this.#end - this.#at && --this.#fieldsLeft >= 0) return length
    this.giveUp()
    return 0
  }

  #varint(): number {
    let value = 0
    let scale = 1
    for (let left = VARINT_BYTES_MAX; left > 0 && this.#at < this.#end; left--) {
      const byte = this.#bytes[this.#at++] as number
      if (byte < 128) return value + byte * scale
      value += (byte & 127) * scale
      scale *= 128
    }
    this.giveUp()
    return 0
  }
}

function tagOf(field: number, wireType: number): number {
  assert(field < 16, 'the tag of a field is one byte')
  return (field << 3) | wireType
}
