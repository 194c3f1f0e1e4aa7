// The .proto files as protobufjs itself reads them, without the generated module. Also encodes
// messages that the codecs cannot.

import { readdirSync, readFileSync } from 'node:fs'
import protobuf from 'protobufjs'

const PROTO = new URL('../../../packages/core/wire/proto/', import.meta.url)
const root = new protobuf.Root()
for (const file of readdirSync(PROTO)) {
  if (!file.endsWith('.proto') || file === 'options.proto') continue
  protobuf.parse(readFileSync(new URL(file, PROTO), 'utf8'), root)
}
root.resolveAll()
// protobufjs does not know our option `constant`, so each such field is added before it encodes.
for (const type of (root.lookup('quorumlite') as protobuf.Namespace).nestedArray) {
  if (!(type instanceof protobuf.Type)) continue
  for (const field of type.fieldsArray.filter((it) => it.getOption('(constant)'))) {
    const encode = type.setup().encode.bind(type)
    const constant = { [field.name]: field.getOption('(constant)') as number }
    type.encode = (message, ...rest) => encode(Object.assign({}, message, constant), ...rest)
  }
}

export function referenceEncode(type: string, message: object): Uint8Array {
  return new Uint8Array(root.lookupType(type).encode(message).finish())
}

export function referenceDecode(type: string, bytes: Uint8Array): object {
  return root.lookupType(type).decode(bytes)
}
