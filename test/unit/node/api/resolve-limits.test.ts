import {
  DEFAULT_NODE_LIMITS,
  type LimitOptions,
  type NodeLimits,
  parseLimit,
  resolveNodeOptions,
} from '@quorumlite/node'
import {
  CONSTANT_LIMITS,
  databaseFull,
  describeLimit,
  EXPERIMENTAL_LIMITS,
  FIXED_LIMITS,
  STABLE_LIMITS,
} from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { filesBelow, read } from '../../../architecture/sources.ts'

const resolve = (limits: LimitOptions): NodeLimits =>
  resolveNodeOptions({ dataDir: 'data', limits }, 'host').limits

test.each(Object.entries({ ...STABLE_LIMITS, ...EXPERIMENTAL_LIMITS }))(
  '%s can be set within its range, under the name that errors give',
  (name, [, min, max = Number.MAX_SAFE_INTEGER]) => {
    const given = describeLimit(name).replace('limit ', '')
    const set = (value: number): NodeLimits => resolve(parseLimit(`${given}=${value}`))
    const lowest = name === 'pendingBytesMax' ? DEFAULT_NODE_LIMITS.importBytesMax + 1 : min
    for (const value of [lowest, max]) expect(set(value)).toHaveProperty(name, value)
    expect(set(DEFAULT_NODE_LIMITS[name as keyof NodeLimits])).toEqual(DEFAULT_NODE_LIMITS)
    for (const value of [lowest - 1, lowest + 0.5, max === Infinity ? NaN : max + 1]) {
      expect(() => set(value)).toThrow(`${given} must be`)
    }
  },
)

test.each([...Object.keys(FIXED_LIMITS), ...CONSTANT_LIMITS])('%s is said to be fixed', (name) => {
  expect(describeLimit(name)).toContain(`limit ${name}, fixed`)
  for (const given of [name, `experimental.${name}`]) {
    expect(() => parseLimit(`${given}=1`)).toThrow(describeLimit(name))
  }
})

test('a text names a limit without describeLimit only if that is a stable one', () => {
  const others = [...Object.keys({ ...EXPERIMENTAL_LIMITS, ...FIXED_LIMITS }), ...CONSTANT_LIMITS]
  const inSentence = `(?:limits?|[Rr]aise|[Ll]ower|the|of|than) \`?(?:limits\\.)?`
  const forSqlite = `setTimeLimit\\(.*'`
  const named = new RegExp(`(?:${inSentence}|${forSqlite})(?:${others.join('|')})\\b|\\(limit \\$`)
  const files = filesBelow('packages', '.ts')
    .filter((path) => path.includes('/src/'))
    .filter((path) => named.test(read(path).replaceAll(/^\s*(\/?\*|\/\/).*/gm, '')))
  expect(files.toSorted()).toEqual([
    // `failureToError` completes the text that the state machine records.
    'packages/core/node/src/replica/state-machine/access-table.ts',
    // It repeats the name that `setTimeLimit` has got.
    'packages/core/sqlite/src/module/interrupts.ts',
    'packages/core/wire/src/failure.ts',
    // It names limits of the gateway, all of which are stable.
    'packages/extensions/http/src/libsql/batons.ts',
  ])
})

test('a name that is not a limit is unknown', () => {
  expect(() => parseLimit('transactionIdleMs=60000')).toThrow('is unknown')
})

test('the error for a full database, which the state machine records, is that of 0.2.0', () => {
  expect(databaseFull('a', 512, 256)).toMatchObject({
    message:
      "database 'a' has reached its size limit: 2.0 MiB (512 pages) out of 1.0 MiB (256 pages) (limit databaseBytesMax)",
    hint: "Delete rows and run VACUUM, or increase the limit with 'quorumlite databases limit SIZE a' or client.setSizeLimit().",
  })
})

test('every default is a positive integer', () => {
  const isValid = (value: number): boolean => Number.isSafeInteger(value) && value > 0
  expect(Object.entries(DEFAULT_NODE_LIMITS).filter(([, value]) => !isValid(value))).toEqual([])
})

test('ratios follow the limit that is set, and undefined is the default', () => {
  const experimental = { openReadsMax: 10, sessionsMax: undefined as never }
  expect(resolve({ memoryBytesMax: 256 << 20, experimental })).toMatchObject({
    uploadBytesMax: 16 << 20,
    uploadBytesPerPrincipalMax: 8 << 20,
    requestBytesMax: 32 << 20,
    openReadsPerStreamMax: 5,
    sessionsMax: 65_536,
  })
  expect(describeLimit('openReadsPerStreamMax')).toBe(
    'limit openReadsPerStreamMax, fixed at 0.5 times the limit experimental.openReadsMax',
  )
})

test('fragments leave space for other entries', () => {
  const { fragmentBytesMax, fragmentsInFlightMax } = EXPERIMENTAL_LIMITS
  const { uncommittedBytesMax } = DEFAULT_NODE_LIMITS
  expect(fragmentBytesMax[2]! * fragmentsInFlightMax[2]!).toBeLessThanOrEqual(
    uncommittedBytesMax / 2,
  )
})

test('--limit adds to the earlier ones', () => {
  const earlier = { diskReserveBytes: 1, experimental: { openReadsMax: 2 } }
  expect(parseLimit('experimental.sessionsMax=3', earlier)).toEqual({
    diskReserveBytes: 1,
    experimental: { openReadsMax: 2, sessionsMax: 3 },
  })
})

test.each([
  ['transactionTotalMs', 'must be NAME=VALUE'],
  ['diskReserveBytes=', "must be an integer of at least 0, not ''"],
  ['diskReserveBytes=Infinity', 'must be an integer of at least 0, not Infinity'],
  ['experimental=1', 'must be a plain object'],
  ['__proto__=1', 'is unknown'],
  ['sessionMax=1', 'the closest match is experimental.sessionsMax'],
  ['databaseBytesMax=1', 'use setSizeLimit'],
])('--limit %s is refused', (setting, message) => {
  expect(() => parseLimit(setting)).toThrow(message)
})

test('a small container on a large machine gets few threads and small buffers', () => {
  const inContainer = (mib: number) =>
    resolveNodeOptions({ dataDir: 'data' }, 'host', 64, mib * 2 ** 20)
  expect(inContainer(512)).toMatchObject({
    readerThreads: 1,
    limits: { memoryBytesMax: 128 << 20, readerThreadsReserve: 0, requestBytesMax: 16 << 20 },
  })
  expect(inContainer(2048)).toMatchObject({
    readerThreads: 4,
    limits: { readerThreadsReserve: 1, requestBytesMax: 32 << 20 },
  })
})
