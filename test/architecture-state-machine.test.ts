import { dirname, join } from 'node:path/posix'
import { expect, test } from 'vitest'
import { filesBelow, read } from './architecture/sources.ts'

// Every node must compute the same from the same log: nothing here may lead to a clock, to random numbers, to storage or to the
// network.

const FILES = filesBelow('packages/core/node/src/replica/state-machine', '.ts')

/** What may be imported from each package. `@quorumlite/wire` has codecs, errors and limits only. */
const ALLOWED: Record<string, RegExp> = {
  '@quorumlite/wire': /^/,
  '@quorumlite/raft': /^(ConfChange|ConfChangeType|ConfState|Entry|EntryType|decodeConfChange)$/,
  'node:assert': /^assert$/,
  'node:util': /^isDeepStrictEqual$/,
}

/** Without comments. */
function codeOf(path: string): string {
  return read(path).replaceAll(/\/\*[\s\S]*?\*\/|\/\/.*/g, '')
}

test('the state machine imports codecs, types and itself', () => {
  const wrong = FILES.flatMap((path) =>
    [...codeOf(path).matchAll(/(?:import|export)([^'"]*?)from '([^']+)'/g)].flatMap(
      ([, names = '', from = '']) => {
        if (FILES.includes(join(dirname(path), from))) return []
        return names
          .replaceAll(/[{}]|\btype\b/g, '')
          .split(',')
          .map((name) => name.trim())
          .filter((name) => name !== '' && !ALLOWED[from]?.test(name))
          .map((name) => `${path}: ${name} from ${from}`)
      },
    ),
  )
  expect(wrong).toEqual([])
})

test('the state machine uses no clock, no random numbers, no process state and no asynchronous code', () => {
  const impure =
    /\b(Date|performance|random\w*|crypto|process|globalThis|set\w*(Timeout|Immediate)|async|import\()/i
  expect(FILES.filter((path) => impure.test(codeOf(path)))).toEqual([])
})
