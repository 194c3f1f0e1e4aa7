import { type OpenTransaction, parseSettingChange, type SplitStatement } from '@quorumlite/client'
import { firstWords, QuorumliteError, type SqlValue } from '@quorumlite/wire'
import { createRowWriter, type RowWriter } from './rendering/output-modes.ts'
import type { Session } from './session.ts'
import type { ShellOutput } from './shell-output.ts'

export interface RunOptions {
  readonly session: Session
  readonly output: ShellOutput
  readonly signal: AbortSignal
  /** Prints a line with the effect of the statement and the node that answered. */
  readonly printsSummary: boolean
}

interface Summary {
  /** For example `3 rows`. */
  readonly effect: string
  /** The node that answered, and the log index that it has read or written. */
  readonly source: string
}

/** Executes a statement and prints its result. @throws QuorumliteError */
export async function runStatement(statement: SplitStatement, options: RunOptions): Promise<void> {
  const { session, output, printsSummary } = options
  const startedMs = performance.now()
  const { effect, source } = await run(statement, options)
  const time = session.timer ? `${Math.round(performance.now() - startedMs)} ms` : ''
  const parts = printsSummary ? [effect, time, source] : [time]
  const summary = parts.filter((part) => part !== '').join(', ')
  if (summary !== '') await output.line(`-- ${summary}`)
}

/** The first words of statements that usually only read. */
export const READING_VERBS: ReadonlySet<string> = new Set(['select', 'values', 'explain', 'pragma'])
const ROLLBACK_TO = /^rollback (transaction )?to\b/

/** False for ROLLBACK TO. */
export function isRollback({ text, verb }: SplitStatement): boolean {
  return verb === 'rollback' && !ROLLBACK_TO.test(firstWords(text, 3))
}

function run(statement: SplitStatement, options: RunOptions): Promise<Summary> {
  const { text, verb } = statement
  switch (verb) {
    case 'begin':
      return begin(firstWords(text, 4) === 'begin read only', options)
    case 'commit':
    case 'end':
      return commit(options)
  }
  if (isRollback(statement)) return rollback(options)
  const { transaction } = options.session
  const setting = parseSettingChange(text)
  if (setting) return runSetting(text, setting, options)
  if (transaction) return runInTransaction(statement, transaction, options)
  if (verb === 'pragma') return runPragma(text, options)
  if (READING_VERBS.has(verb)) return read(text, options)
  return write(text, options, verb === 'drop' && options.session.hadForeignKeysOff)
}

async function runSetting(
  text: string,
  setting: { readonly name: string; readonly on: boolean },
  options: RunOptions,
): Promise<Summary> {
  const { session, signal } = options
  const { transaction } = session
  const { name } = setting
  if (transaction) {
    const summary = await runInTransaction({ text, verb: 'pragma' }, transaction, options)
    // In SQLite, the settings of foreign keys are the same after a transaction as before.
    if (!name.endsWith('foreign_keys')) await session.remember(text, setting, signal)
    return summary
  }
  await session.remember(text, setting, signal)
  return { effect: `${name} set`, source: 'in this shell' }
}

async function begin(readOnly: boolean, { session, signal }: RunOptions): Promise<Summary> {
  await session.begin(readOnly, signal)
  const effect = readOnly
    ? 'BEGIN: reads from one snapshot until COMMIT or ROLLBACK'
    : 'BEGIN: other writers wait until COMMIT or ROLLBACK'
  return { effect, source: '' }
}

async function commit({ session }: RunOptions): Promise<Summary> {
  await session.commit()
  return { effect: 'COMMIT', source: '' }
}

async function rollback({ session }: RunOptions): Promise<Summary> {
  await session.rollback()
  return { effect: 'ROLLBACK', source: '' }
}

/** Only the node knows whether a pragma writes. It rejects a query that does. */
async function runPragma(text: string, options: RunOptions): Promise<Summary> {
  try {
    return await read(text, options)
  } catch (error) {
    const isRefused = error instanceof QuorumliteError && error.code === 'STATEMENT_REFUSED'
    if (!isRefused) throw error
    return write(text, options)
  }
}

async function read(text: string, options: RunOptions): Promise<Summary> {
  const { session, output, signal } = options
  const { consistency, attach } = session
  const db = await session.db(signal)
  await using stream = db.stream<SqlValue[]>(text, [], {
    values: true,
    consistency,
    attach,
    signal,
  })
  const { columns, nodeId, position } = await stream.head()
  const writer = createRowWriter(session.mode, columns, output.width)
  let count = 0
  try {
    for await (const batch of stream.batches()) {
      count += batch.length
      await output.write(writer.batch(batch))
    }
  } catch (error) {
    if (!output.isClosed) await output.write(writer.abort())
    throw error
  }
  if (columns.length > 0) await output.write(writer.end())
  return {
    effect: counted(count, 'row'),
    source: `node ${nodeId} at index ${position.index} (${consistency})`,
  }
}

async function write(
  text: string,
  options: RunOptions,
  foreignKeysOff: boolean = false,
): Promise<Summary> {
  const { session, signal } = options
  const db = await session.db(signal)
  const result = await db.execute(text, [], { values: true, signal, foreignKeysOff })
  await show(result.columns, result.rows, options)
  const { leaderId } = session
  const node = leaderId === undefined ? '' : `node ${leaderId} `
  return { effect: describeEffect(result), source: `${node}at index ${result.position.index}` }
}

async function runInTransaction(
  { text, verb }: SplitStatement,
  transaction: OpenTransaction,
  options: RunOptions,
): Promise<Summary> {
  const source = 'in the transaction'
  try {
    if (READING_VERBS.has(verb)) {
      const rows = await transaction.query<SqlValue[]>(text, [], { values: true })
      await show(rows.columns, rows, options)
      return { effect: counted(rows.length, 'row'), source }
    }
    const result = await transaction.execute<SqlValue[]>(text, [], { values: true })
    await show(result.columns, result.rows, options)
    return { effect: describeEffect(result), source }
  } catch (error) {
    options.session.noteFailure()
    throw error
  }
}

async function show(
  columns: readonly string[],
  rows: readonly SqlValue[][],
  { session, output }: RunOptions,
): Promise<void> {
  if (columns.length === 0) return
  const writer: RowWriter = createRowWriter(session.mode, columns, output.width)
  if (rows.length > 0) await output.write(writer.batch(rows))
  await output.write(writer.end())
}

function describeEffect({
  changes,
  columns,
  rows,
}: {
  readonly changes: number
  readonly columns: readonly string[]
  readonly rows: readonly unknown[]
}): string {
  const changed = `${counted(changes, 'row')} changed`
  return columns.length > 0 ? `${counted(rows.length, 'row')}, ${changed}` : changed
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}
