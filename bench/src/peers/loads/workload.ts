import { SqlClient, type KeyValueClient } from '../clients/client.ts'

export interface WorkloadContext {
  /** A name, or a prefix of names, that no other workload uses. */
  readonly table: string
  /** Opens one more client. It is closed after the workload. */
  readonly connect: () => Promise<KeyValueClient>
  /** Whether transactions ask for `concurrent: true`. */
  readonly concurrent: boolean
  /** 'quorumlite', or the name of a rival. */
  readonly contestant: string
  /** Which of the processes of the load this is. They start in order, so the first creates the tables. */
  readonly share: { readonly index: number; readonly count: number }
}

/** The callers of a load, on tables that exist. */
export interface Workload {
  /** Each one waits for its call before it makes the next one. */
  readonly callers: readonly (() => Promise<unknown>)[]
  /** Callers that run meanwhile, and are not counted. */
  readonly background?: readonly (() => Promise<unknown>)[]
  /** Callers that run before the warm-up and for as long, for code that the load itself calls too rarely. */
  readonly warmUp?: readonly (() => Promise<unknown>)[]
  /** Default: 1. */
  readonly operationsPerCall?: number
  /** Throws unless the tables have exactly what was acknowledged. Reads check each result instead. */
  readonly verify?: () => Promise<void>
}

export type StartWorkload = (context: WorkloadContext) => Promise<Workload>

export async function connectSql({ connect }: WorkloadContext): Promise<SqlClient> {
  const client = await connect()
  if (client instanceof SqlClient) return client
  throw new Error('this load needs SQL')
}

/** Returns the callers of this process, of `total` in all processes of the load. */
export function ownCallers(
  { share }: WorkloadContext,
  total: number,
  call: () => Promise<unknown>,
): Workload['callers'] {
  return Array.from({ length: total / share.count }, () => call)
}

export function expectEqual(what: string, found: number, expected: number): void {
  if (found !== expected) throw new Error(`${what} is ${found} instead of ${expected}`)
}
