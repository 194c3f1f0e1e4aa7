// Reads fields of decoded protobuf messages; absent ones become the default value of their type. The generated classes would
// return their own defaults, which are objects for 64-bit integers.

import { malformed } from '../errors.ts'
import type { Empty, OneOf } from '../messages/one-of.ts'
import { EMPTY_BYTES } from './protobufjs-codec.ts'

export type Maybe<Value> = Value | null | undefined

export function readNumber(value: Maybe<number>): number {
  return typeof value === 'number' ? value : 0
}

export function readText(value: Maybe<string>): string {
  return value ?? ''
}

export function readBytes(value: Maybe<Uint8Array>): Uint8Array {
  return value && value.length > 0 ? value : EMPTY_BYTES
}

export function readFlag(value: Maybe<boolean>): boolean {
  return value === true
}

export function readList<From, To>(
  values: Maybe<readonly From[]>,
  read: (value: From, position: number) => To,
): To[] {
  return values ? values.map(read) : []
}

export function readPlainList<Item>(values: Maybe<readonly Item[]>): readonly Item[] {
  return values ?? []
}

export function readOptional<From, To>(
  value: Maybe<From>,
  read: (value: From) => To,
): To | undefined {
  return value === null || value === undefined ? undefined : read(value)
}

/** Reads a nested message that must not be absent. */
export function readRequired<From, To>(
  value: Maybe<From>,
  read: (value: From) => To,
  name: string,
): To {
  if (value === null || value === undefined) throw malformed(`${name} is missing`)
  return read(value)
}

/** The alternative that is set; MALFORMED if none is, or one that this version does not know. */
export function readOneOf<Message, Values extends Partial<Record<keyof Message, unknown>>>(
  message: Message,
  kind: (keyof Values & keyof Message) | undefined,
  readers: {
    readonly [Kind in keyof Values & keyof Message]: (
      value: NonNullable<Message[Kind]>,
    ) => Values[Kind]
  },
  name: string,
): OneOf<Values> {
  if (kind === undefined) throw malformed(`${name} is missing, or of an unknown kind`)
  const value = readers[kind](message[kind] as NonNullable<Message[typeof kind]>)
  return { kind, value } as OneOf<Values>
}

export const readEmpty = (): Empty => EMPTY

const EMPTY: Empty = Object.freeze({})
