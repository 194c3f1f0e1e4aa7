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

export function referenceEncode(type: string, message: object): Uint8Array {
  return new Uint8Array(root.lookupType(type).encode(message).finish())
}

export function referenceDecode(type: string, bytes: Uint8Array): object {
  return root.lookupType(type).decode(bytes)
}
