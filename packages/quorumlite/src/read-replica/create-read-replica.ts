import type { Client, OperationOptions } from '@quorumlite/client'
import { originOf } from '@quorumlite/client/internal'
import { importFunctions, inspectFunctions, NODE_RULES } from '@quorumlite/node'
import { checkDatabaseName, checkOptions, type LogPosition, rule } from '@quorumlite/wire'
import { createLocalDatabase } from '../local/local-database.ts'
import { STALENESS_MS } from '../local/local-errors.ts'
import { DatabaseCopy } from './database-copy.ts'
import type { ReadReplica, ReadReplicaOptions } from './read-replica-types.ts'
import { Replicator } from './replicator.ts'

const GIB = 2 ** 30
const TIME_LIMIT_MS = 1_000
const OPEN_TIMEOUT_MS = 60_000

const OPTIONS_RULE = rule.object<ReadReplicaOptions>({
  maxStalenessMs: rule.number(100),
  bytesMax: rule.integer(1, 3 * GIB),
  timeLimitMs: rule.number(1),
  integers: rule.oneOf('number', 'bigint', 'mixed'),
  functions: NODE_RULES.functions,
  onProgress: rule.callback,
  timeoutMs: rule.number(1),
  signal: rule.signal,
})

/** Implements `openReadReplica`. */
export async function createReadReplica(
  client: Client,
  name: string,
  options: ReadReplicaOptions,
): Promise<ReadReplica> {
  const origin = originOf(client)
  checkDatabaseName(name)
  checkOptions(options, OPTIONS_RULE)
  const { bytesMax = GIB, timeLimitMs = TIME_LIMIT_MS, integers = origin.integers } = options
  const { maxStalenessMs = STALENESS_MS, timeoutMs = OPEN_TIMEOUT_MS, signal, onProgress } = options
  const module = options.functions === undefined ? undefined : inspectFunctions(options.functions)
  const functions = await importFunctions(await module)
  const onDiscarded = (): void => local.disconnect()
  const copy = new DatabaseCopy({ name, bytesMax, timeLimitMs, functions, onDiscarded })
  const replicator = new Replicator(origin, copy, maxStalenessMs)
  const local = createLocalDatabase({
    name,
    databases: copy,
    integers,
    assertReadable: () => replicator.assertReadable(),
    waitFor: (position, call) => replicator.waitFor(position, call),
  })
  await replicator.open({ timeoutMs, signal, onProgress })

  const close = async (): Promise<void> => replicator.close()
  return {
    name,
    failed: replicator.failed,
    get position(): LogPosition {
      return replicator.position
    },
    get lagMs(): number {
      return replicator.lagMs
    },
    query: local.query.bind(local),
    get: local.get.bind(local),
    prepare: local.prepare.bind(local),
    snapshot: local.snapshot.bind(local),
    waSqlite: local.waSqlite.bind(local),
    waitFor: local.waitFor.bind(local),
    sync: (call?: OperationOptions) => replicator.sync(call),
    close,
    [Symbol.asyncDispose]: close,
  }
}
