// Checks that the package is a pure state machine.

import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'

const SOURCE = new URL('../../../packages/core/raft/src/', import.meta.url)
const files = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.ts'))
  .map((name) => ({ name, text: readFileSync(new URL(name, SOURCE), 'utf8') }))

describe.each(files)('$name', ({ text }) => {
  test('imports only files of the package', () => {
    const imported = [...text.matchAll(/(?:from|import\(?) '([^']+)'/g)].map((match) => match[1]!)
    expect(imported.filter((path) => !/^\.\.?\/([a-z-]+\/)?[a-z-]+\.ts$/.test(path))).toEqual([])
  })

  test('uses no clock, randomness or I/O', () => {
    const impure =
      /\b(Date|Math\.random|setTimeout|setInterval|queueMicrotask|Promise|async|process|console|globalThis|performance|crypto)\b/
    const code = text.replace(/\/\*[^]*?\*\/|\/\/.*/g, '')
    expect(code.match(impure)?.[0]).toBeUndefined()
  })
})
