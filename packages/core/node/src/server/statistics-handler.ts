import {
  byFigure,
  type ClientRequestBody,
  LISTED_STATEMENTS_MAX,
  STATEMENT_ORDERS,
  type StatementList,
  type StatementRecord,
} from '@quorumlite/wire'
import type { StatementEntry } from '../monitoring/statement-table.ts'
import type { Replica } from '../replica/replica.ts'
import type { Principal } from '../replica/state-machine/access-table.ts'
import { maySeeStatistics } from './access/authorization.ts'
import { requireDatabase } from './request-validation.ts'
import { DONE, type ResponseBody } from './responder.ts'

type Body = Extract<
  ClientRequestBody,
  { kind: 'statements' | 'explainStatements' | 'resetStatements' }
>

/** The limit on the SQL of one list, in UTF-16 code units. */
const LIST_UNITS_MAX = 2_000_000
/** The time for all plans of one request. A client waits two seconds for each node. */
const EXPLAIN_MS = 1_000

/**
 * Lists, explains or resets the statement statistics of this node. Resolves with a function for
 * `Responder.scheduleSend`, so that the sorting counts against the client's time.
 */
export async function handleStatisticsRequest(
  replica: Replica,
  viewer: Principal,
  { kind, value }: Body,
): Promise<() => ResponseBody> {
  const { state, statements, clock } = replica
  const nameOf = ({ database }: StatementEntry): string | undefined => {
    const name = state.databases.get(database)?.name
    return name !== undefined && maySeeStatistics(viewer, name) ? name : undefined
  }
  if (kind === 'explainStatements') {
    const entries = new Map(statements.entries().map((entry) => [entry.id, entry]))
    const endMs = clock.nowMs() + EXPLAIN_MS
    const plans: { steps: string[] }[] = []
    for (const id of value.ids.slice(0, LISTED_STATEMENTS_MAX)) {
      const [entry, leftMs] = [entries.get(id), endMs - clock.nowMs()]
      if (leftMs <= 0) break
      const steps = entry && nameOf(entry) ? await statements.explain(entry, leftMs) : undefined
      plans.push({ steps: steps ?? [] })
    }
    return () => ({ kind: 'statementPlans', value: { plans } })
  }
  const database = value.database === '' ? undefined : requireDatabase(state, value.database)
  if (kind === 'resetStatements') {
    await statements.reset(database)
    return () => DONE
  }
  await statements.refresh()
  return () => {
    const entries = statements
      .entries()
      .filter((entry) => (database ?? entry.database) === entry.database && nameOf(entry))
      .sort(byFigure(STATEMENT_ORDERS.find((order) => order === value.sort) ?? 'total'))
    const records = toRecords(entries, (entry) => nameOf(entry)!)
    return { kind, value: { records, sinceMs: statements.sinceMs(database) } }
  }
}

function toRecords(
  entries: readonly StatementEntry[],
  nameOf: (entry: StatementEntry) => string,
): StatementList['records'] {
  const records: StatementRecord[] = []
  let units = 0
  for (const entry of entries.slice(0, LISTED_STATEMENTS_MAX)) {
    const { id, sql, calls, totalMs, maxMs, rows, errors, writeLockMs } = entry
    if ((units += sql.length) > LIST_UNITS_MAX) break
    const database = nameOf(entry)
    records.push({ id, database, sql, calls, totalMs, maxMs, rows, errors, writeLockMs })
  }
  return records
}
