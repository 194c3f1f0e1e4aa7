import { execFileSync, spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Client, type Database, type ExportOptions, StreamError } from '@quorumlite/client'
import { rejectionOf } from '@quorumlite/harness/errors'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { QuorumliteError } from '@quorumlite/wire'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { exportToFile } from '../../../packages/cli/src/export-to-file.ts'
import { directoryForTest } from '../../support/directories.ts'
import { failFileWrites } from '../../support/full-disk.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { ChunkCounter } from '../../support/chunk-counter.ts'

// Exports databases as files from a cluster in virtual time, and checks them with the sqlite3
// shell.

let cluster: InlineCluster
let counter: ChunkCounter
let client: Client

beforeAll(async () => {
  cluster = await InlineCluster.start({ seed: 13 })
  counter = new ChunkCounter(cluster.network.createTransport('reader', { listen: false }))
  client = await cluster.connect({ transport: counter })
  await run(client.execute('create table note (id integer primary key, text text)'))
  await run(client.execute('create index note_text on note (text)'))
  await run(
    client.execute(
      `with recursive n(i) as (select 1 union all select i + 1 from n where i < 5000)
       insert into note select i, hex(zeroblob(300)) || i from n`,
    ),
  )
})

afterAll(async () => {
  await run(client.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

const run = <T>(promise: Promise<T>): Promise<T> => cluster.run(promise)
const idOf = (i: number): number => cluster.node(i).info.nodeId
const totalPins = (): number => cluster.running().reduce((sum, i) => sum + cluster.pins(i), 0)

async function exported(
  options: ExportOptions = {},
  onChunk: (i: number) => Promise<unknown> | undefined = () => undefined,
  database: Database = client,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  for await (const chunk of database.export(options)) {
    chunks.push(chunk)
    await onChunk(chunks.length)
  }
  return Buffer.concat(chunks)
}

/**
 * Checks the integrity of the file with another build of SQLite, and returns the result of a query.
 */
function inStockSqlite(file: Uint8Array, sql: string): string {
  const directory = directoryForTest('export')
  const path = join(directory, 'export.db')
  writeFileSync(path, file)
  const script = `pragma integrity_check; ${sql}`
  return execFileSync('sqlite3', ['-readonly', path, script], { encoding: 'utf8' })
}

const hasShell = spawnSync('sqlite3', ['--version']).status === 0

test.runIf(hasShell).each(['leader', 'follower'])(
  'a %s exports a file that passes the integrity check of another SQLite',
  async (role) => {
    const leader = await cluster.awaitLeader()
    const machine = role === 'leader' ? leader : cluster.running().find((i) => i !== leader)!
    const stream = client.export({ readFrom: idOf(machine) })
    const { nodeId, bytesTotal } = await run(stream.head())
    expect(nodeId).toBe(idOf(machine))
    const file = await run(exported({ readFrom: idOf(machine) }))
    expect(file.length).toBe(bytesTotal)
    await run(stream.close())
    const answer = inStockSqlite(
      file,
      "select count(*), count(distinct text) from note where text > ''",
    )
    expect(answer).toBe('ok\n5000|5000\n')
  },
)

test.runIf(hasShell)(
  'an export has the state at its start, and does not block writers',
  async () => {
    let writes = 0
    const write = async (): Promise<void> => {
      await client.execute('insert into note (text) values (?)', [`late ${++writes}`])
      await client.execute('delete from note where id = ?', [writes])
    }
    const [before] = await run(client.query('select count(*) as n from note'))
    const file = await run(exported({ window: 1 }, write))
    expect(writes).toBeGreaterThan(10)
    expect(inStockSqlite(file, "select count(*) from note where text not like 'late%'")).toBe(
      `ok\n${Number(before!['n'])}\n`,
    )
    expect(counter.inFlightMax).toBeLessThanOrEqual(8)
    expect(totalPins()).toBe(0)
  },
)

test('an exported file can be imported as the same database', async () => {
  const file = await run(exported())
  await run(client.importDatabase('copy', file))
  const copy = client.database('copy')
  const sum = 'select count(*) as n, sum(length(text)) as bytes, min(text) as least from note'
  expect(await run(copy.query(sum))).toEqual(await run(client.query(sum)))
  expect(await run(exported({}, undefined, copy))).toHaveLength(file.length)
})

test('an export that is not read to the end releases its version', async () => {
  const stream = client.export({ window: 1 })
  const chunks = stream[Symbol.asyncIterator]()
  await run(chunks.next())
  expect(totalPins()).toBe(1)
  await run(chunks.return!())
  await cluster.until(() => totalPins() === 0, 'end of the export')
})

test('an export of a dropped or unknown database fails with a clear error', async () => {
  await run(client.importDatabase('gone', await run(exported())))
  const gone = client.database('gone')
  const cut = exported(
    { window: 1 },
    (i) => (i === 1 ? client.dropDatabase('gone') : undefined),
    gone,
  )
  const error = await run(cut).catch((cause: unknown) => cause)
  expect(error).toBeInstanceOf(StreamError)
  expect(error).toMatchObject({ code: 'DATABASE_NOT_FOUND', retryable: false })
  expect((error as StreamError).delivered).toBeGreaterThan(0)
  const never = await run(exported({}, undefined, gone)).catch((cause: unknown) => cause)
  expect(never).toMatchObject({ code: 'DATABASE_NOT_FOUND', delivered: 0 })
})

test('an export fails when its node stops, and the error has the number of bytes received', async () => {
  const leader = await cluster.awaitLeader()
  const machine = cluster.running().find((i) => i !== leader)!
  let bytes = 0
  const cut = (async () => {
    for await (const chunk of client.export({ readFrom: idOf(machine), window: 1 })) {
      if (bytes === 0) cluster.crash(machine)
      bytes += chunk.length
    }
  })()
  const error = await run(cut).catch((cause: unknown) => cause)
  expect(error).toMatchObject({ code: 'UNAVAILABLE', retryable: false, delivered: bytes })
  expect((error as StreamError).message).toContain(`after ${bytes} bytes were delivered`)
  await cluster.startNode(machine)
})

describe('a file', () => {
  let directory: string
  let file: string
  beforeEach(() => {
    directory = makeDirectory('export')
    file = join(directory, 'backup.db')
  })
  afterEach(() => removeDirectory(directory))

  /** A database whose export consists of these chunks. An error ends the export. */
  function database(...chunks: (string | Error)[]): Database {
    const bytesTotal = chunks.filter((chunk) => typeof chunk === 'string').join('').length
    const position = { timelineId: new Uint8Array(0), index: 7 }
    const stream = {
      head: () => Promise.resolve({ bytesTotal, position, nodeId: 3 }),
      close: () => Promise.resolve(),
      [Symbol.asyncDispose]: () => Promise.resolve(),
      async *[Symbol.asyncIterator]() {
        for (const chunk of chunks) {
          if (chunk instanceof Error) throw chunk
          yield await Promise.resolve(Buffer.from(chunk))
        }
        return undefined
      },
    }
    return { export: () => stream } as Partial<Database> as Database
  }
  test('gets its name when it is complete', async () => {
    const progress: string[] = []
    const seen: string[][] = []
    const exported = await exportToFile(database('one', 'two', 'three'), file, {
      onProgress: (bytes, total) => {
        progress.push(`${bytes}/${total}`)
        seen.push(readdirSync(directory))
      },
    })
    expect(exported).toEqual({ bytes: 11, nodeId: 3, index: 7 })
    expect(progress).toEqual(['3/11', '6/11', '11/11'])
    expect(seen).toEqual([['backup.db.tmp'], ['backup.db.tmp'], ['backup.db.tmp']])
    expect(readdirSync(directory)).toEqual(['backup.db'])
    expect(readFileSync(file, 'utf8')).toBe('onetwothree')
  })

  test('that exists is not replaced without the option', async () => {
    writeFileSync(file, 'precious')
    const refused = await rejectionOf(exportToFile(database('new'), file))
    expect(refused).toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect(readFileSync(file, 'utf8')).toBe('precious')
    await exportToFile(database('new'), file, { replace: true })
    expect(readFileSync(file, 'utf8')).toBe('new')
  })

  test('of an interrupted export is deleted, and an existing file is unchanged', async () => {
    writeFileSync(file, 'precious')
    const cut = new QuorumliteError('UNAVAILABLE', 'the stream to node 3 closed')
    const partial = database('one', cut)
    expect(await rejectionOf(exportToFile(partial, file, { replace: true }))).toBe(cut)
    expect(readdirSync(directory)).toEqual(['backup.db'])
    expect(readFileSync(file, 'utf8')).toBe('precious')
  })

  test('is deleted if there is no space', async () => {
    await failFileWrites()
    const error = await rejectionOf(exportToFile(database('one', 'two'), file))
    expect(error).toMatchObject({ code: 'DISK_FULL' })
    expect((error as Error).message).toContain(file)
    expect(readdirSync(directory)).toEqual([])
  })

  test(
    'is private, and is not written through a link at its temporary name',
    { tags: ['posix'] },
    async () => {
      const victim = join(directory, 'victim')
      writeFileSync(victim, 'precious')
      symlinkSync(victim, `${file}.tmp`)
      await exportToFile(database('one'), file)
      expect(readFileSync(victim, 'utf8')).toBe('precious')
      expect(statSync(file).mode & 0o777).toBe(0o600)
    },
  )

  test('that appears meanwhile is not replaced without the option', async () => {
    const onProgress = (): void => writeFileSync(file, 'precious')
    await expect(exportToFile(database('one'), file, { onProgress })).rejects.toThrow(
      `${file} already exists`,
    )
    expect(readFileSync(file, 'utf8')).toBe('precious')
    expect(readdirSync(directory)).toEqual(['backup.db'])
  })

  test('in a missing directory fails with an error that names it', async () => {
    const error = await rejectionOf(exportToFile(database('one'), join(directory, 'no', 'x.db')))
    expect(error).toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect((error as Error).message).toContain('ENOENT')
  })
})
