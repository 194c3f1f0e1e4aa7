// Writes protobuf into a buffer of the exact length, which the caller computes first. The generated encoders move each nested
// message when its length is known. For log entries, measuring first avoids these copies. Tests compare the result with
// that of the generated encoders.

import { assert, assertUnsigned } from '../assert.ts'

const TWO_31 = 2 ** 31
const WIRE_VARINT = 0
const WIRE_BYTES = 2

function varintBytes(value: number): number {
  assertUnsigned(value)
  let bytes = 1
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) bytes++
  return bytes
}

/** Length of a numeric field. Its field number is below 16, so that the tag is one byte. Zero is not written. */
export function numberFieldBytes(value: number): number {
  return value === 0 ? 0 : 1 + varintBytes(value)
}

/** Length of a byte field or nested message with this content length. */
export function lengthFieldBytes(length: number): number {
  return 1 + varintBytes(length) + length
}

/** Empty byte fields are not written. */
export function bytesFieldBytes(bytes: Uint8Array): number {
  return bytes.length === 0 ? 0 : lengthFieldBytes(bytes.length)
}

/** Empty texts are not written. An unpaired surrogate becomes U+FFFD. */
export function textFieldBytes(text: string): number {
  return text.length === 0 ? 0 : textItemBytes(text)
}

/** Length of an element of a repeated field. Empty ones are written. */
export function textItemBytes(text: string): number {
  return lengthFieldBytes(Buffer.byteLength(text))
}

export class ProtobufWriter {
  readonly #buffer: Uint8Array
  #at = 0

  /**
   * `pooled`: the message shares memory with others, which is fastest. `own`: it has memory of its own; V8 stores up to 64 bytes
   * on its heap.
   */
  constructor(length: number, memory: 'pooled' | 'own' = 'pooled') {
    this.#buffer = memory === 'own' ? new Uint8Array(length) : Buffer.allocUnsafe(length)
  }

  number(field: number, value: number): void {
    if (value === 0) return
    this.#buffer[this.#at++] = (field << 3) | WIRE_VARINT
    this.#varint(value)
  }

  flag(field: number, value: boolean): void {
    this.number(field, value ? 1 : 0)
  }

  bytes(field: number, bytes: Uint8Array): void {
    if (bytes.length === 0) return
    this.begin(field, bytes.length)
    this.#buffer.set(bytes, this.#at)
    this.#at += bytes.length
  }

  /** Fields that are encoded already. */
  raw(fields: Uint8Array): void {
    this.#buffer.set(fields, this.#at)
    this.#at += fields.length
  }

  text(field: number, text: string): void {
    if (text.length > 0) this.textItem(field, text)
  }

  textItem(field: number, text: string): void {
    this.begin(field, Buffer.byteLength(text))
    this.#at += asBuffer(this.#buffer).write(text, this.#at)
  }

  /** Starts a nested message of this length. Write its fields next. */
  begin(field: number, length: number): void {
    this.#buffer[this.#at++] = (field << 3) | WIRE_BYTES
    this.#varint(length)
  }

  finish(): Uint8Array {
    const message = this.#buffer
    assert(this.#at === message.length, 'the length of a message differs from its measured length')
    if (!Buffer.isBuffer(message)) return message
    return new Uint8Array(message.buffer, message.byteOffset, message.length)
  }

  #varint(value: number): void {
    const buffer = this.#buffer
    let at = this.#at
    let rest = value
    while (rest >= TWO_31) {
      buffer[at++] = (rest % 128) | 128
      rest = Math.floor(rest / 128)
    }
    while (rest > 127) {
      buffer[at++] = (rest & 127) | 128
      rest >>>= 7
    }
    buffer[at] = rest
    this.#at = at + 1
  }
}

function asBuffer(bytes: Uint8Array): Buffer {
  if (Buffer.isBuffer(bytes)) return bytes
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}
