// In production, protobufjs finds the package `long` and decodes 64-bit integers to its objects. Under the import conditions
// of vitest it does not find the package. Tests of codecs import this file first to test the behaviour in production.

import Long from 'long'
import protobuf from 'protobufjs/minimal.js'

protobuf.util.Long = Long as unknown as typeof protobuf.util.Long
protobuf.configure()
