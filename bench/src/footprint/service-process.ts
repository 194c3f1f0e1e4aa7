// A service that uses an installed quorumlite package. It imports nothing else, so that its startup
// time and memory are those of the package. The argument is its `ServiceSettings`, as JSON.

import type * as Product from 'quorumlite'

export type ServiceSettings = { readonly entryUrl: string } & (
  | { readonly open: Product.OpenOptions }
  | { readonly connect: Product.ConnectOptions }
)

export interface Writes {
  readonly count: number
  readonly valueBytes: number
  /** The number of keys that are overwritten in turn. Default: each write adds a row. */
  readonly keys?: number
  readonly isText?: boolean
  readonly callers?: number
}

export type Command = { readonly writes: Writes } | 'use' | 'isLeader' | 'close'

const settings = JSON.parse(process.argv[2]!) as ServiceSettings
const { connect, open } = (await import(settings.entryUrl)) as typeof Product
const handle = await ('open' in settings ? open(settings.open) : connect(settings.connect))
const db = 'db' in handle ? handle.db : handle
await db.query('SELECT 1')
process.send!('started')
process.on('message', (command: Command) => void run(command).then((it) => process.send!(it)))
process.on('disconnect', () => process.exit())

async function run(command: Command): Promise<boolean> {
  if (command === 'isLeader') return 'db' in handle && handle.health().leader
  if (command === 'close') await handle.close()
  else if (command === 'use') await use()
  else await write(command.writes)
  return true
}

async function use(): Promise<void> {
  await db.execute('CREATE TABLE IF NOT EXISTS kv(k INTEGER PRIMARY KEY, v)')
  await db.transaction((tx) => tx.execute('INSERT INTO kv(v) VALUES (1)'))
  await db.query('SELECT count(*) FROM kv')
}

async function write({ count, valueBytes, keys, isText, callers = 1 }: Writes): Promise<void> {
  // Each value starts at another offset, because unchanged pages would not be replicated.
  const source = process.getBuiltinModule('node:crypto').randomBytes(valueBytes + count)
  for (let at = 0; isText && at < source.length;)
    at += source.write(`{"id":${at},"status":"shipped","quantity":${source[at]}},`, at)
  let next = 0
  const call = async (): Promise<void> => {
    for (let i = next++; i < count; i = next++) {
      const row = [keys ? i % keys : null, source.subarray(i, i + valueBytes)]
      await db.execute('REPLACE INTO kv VALUES (?, ?)', row)
    }
  }
  await Promise.all(Array.from({ length: callers }, call))
}
