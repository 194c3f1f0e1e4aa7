import { CircleCheck, Download, Rows3 } from 'lucide'
import { useState } from 'preact/hooks'
import { saveFile } from '../../api/file-transfer.ts'
import { Grid } from '../../grid/grid.tsx'
import { ValueDialog } from '../../grid/value-dialog.tsx'
import { needsEscaping } from '../../sql/csv.ts'
import { isRead, verbOf } from '../../sql/script.ts'
import { toText } from '../../values.ts'
import { Badge, Button, Choice } from '../../ui/controls.tsx'
import { Dialog, showDialog } from '../../ui/dialogs.tsx'
import { formatCount, formatDuration, plural } from '../../ui/format.ts'
import { LiveBadge } from '../../ui/live-badge.tsx'
import { SqlText } from '../../ui/sql-text.tsx'
import { Empty, ErrorNotice, Notice } from '../../ui/states.tsx'
import type { LiveState } from '../../ui/use-live-query.ts'
import { queryAsCsv, type Result, type ScriptRun, toCsv } from '../../runs/script-run.ts'

const CSV_NAME = 'result.csv'

export function Results({ run, live }: { run: ScriptRun; live: LiveState | 'impossible' | false }) {
  const { results, statements, error, failed } = run
  const withRows = results.findLastIndex(({ columns }) => columns.length > 0)
  const [shown, setShown] = useState(withRows < 0 ? results.length - 1 : withRows)
  const result = results[shown]
  return (
    <>
      {error && <ErrorNotice error={error} />}
      {typeof live === 'object' && live.error && <ErrorNotice error={live.error} />}
      {failed && statements.length > 1 && (
        <Notice tone="neutral">
          Statement {statements.indexOf(failed) + 1} of {statements.length} failed, so no later
          statements were run. Earlier statements were committed unless they were in the same
          transaction.
          <p class="clipped">
            <SqlText sql={failed.sql.slice(0, 200)} />
          </p>
        </Notice>
      )}
      {run.undoneFrom !== undefined && (
        <Notice tone="warning">
          Statement {run.undoneFrom + 1} and all later ones were rolled back. They ran in one
          transaction, because the script creates a temporary object.
        </Notice>
      )}
      {run.isRolledBack && (
        <Notice tone="warning">
          The transaction was rolled back because it did not reach a COMMIT in the same run.
        </Notice>
      )}
      {run.isStopped && (
        <Notice tone="warning">
          Stopped.{' '}
          {!statements.every(isRead) && 'Some writes may have been committed, so check your data.'}
        </Notice>
      )}
      <div class="grid-frame">{result && <ResultView key={shown} result={result} />}</div>
      <footer class="toolbar status">
        {results.length > 1 && (
          <select
            aria-label="Statement to show results for"
            value={shown}
            onChange={({ currentTarget }) => setShown(currentTarget.selectedIndex)}
          >
            {results.map(({ statement }, i) => (
              <option value={i}>
                {i + 1}. {statement.sql.slice(0, 48)}
              </option>
            ))}
          </select>
        )}
        <span role="status">
          {result && `${describe(result)} · `}
          {formatDuration(run.durationMs)}
        </span>
        {typeof live === 'object' && <LiveBadge of={live} />}
        {live === 'impossible' && !error && <Badge>Live updates require a single query</Badge>}
        <span class="spacer" />
        {result && result.columns.length > 0 && (
          <Button icon={Download} onClick={() => saveCsv(run, result)}>
            CSV
          </Button>
        )}
      </footer>
    </>
  )
}

function describe({ statement, columns, rows, isCut, changes }: Result): string {
  if (isPlan(statement)) return 'Plan'
  if (columns.length > 0) return `${isCut ? 'First ' : ''}${plural(rows.length, 'row')}`
  const changesRows = ['insert', 'replace', 'update', 'delete'].includes(verbOf(statement))
  return changesRows ? `${plural(changes, 'row')} changed` : 'Done'
}

function isPlan({ words }: Result['statement']): boolean {
  return words.slice(0, 3).join(' ') === 'explain query plan'
}

function saveCsv(run: ScriptRun, result: Result): void {
  const rows = [result.columns.map(({ name }) => name), ...result.rows]
  if (result.isCut || needsEscaping(rows)) showDialog(<CsvDialog run={run} result={result} />)
  else saveFile(CSV_NAME, toCsv(result, true))
}

function CsvDialog({ run: { client, statements }, result }: { run: ScriptRun; result: Result }) {
  const [isForSpreadsheet, setForSpreadsheet] = useState(true)
  // The query is run again for all rows only if the script just reads. A write must not run twice,
  // and a query in a script with writes may depend on its transaction.
  const repeats = result.isCut && statements.every(isRead)
  const save = async (): Promise<void> =>
    saveFile(
      CSV_NAME,
      repeats
        ? await queryAsCsv(client, result.statement, isForSpreadsheet)
        : toCsv(result, isForSpreadsheet),
    )
  return (
    <Dialog
      title="Download as CSV"
      action={repeats ? 'Download all rows' : result.isCut ? 'Download these rows' : 'Download'}
      onSubmit={save}
    >
      {result.isCut && (
        <p>
          Only the first {formatCount(result.rows.length)} rows are loaded.{' '}
          {repeats
            ? 'The query will be rerun to fetch all rows.'
            : 'To download all rows, run a read-only query on its own.'}
        </p>
      )}
      <Choice
        label="CSV format"
        value={isForSpreadsheet}
        options={[
          [true, 'For a spreadsheet'],
          [false, 'Exact values'],
        ]}
        onChange={setForSpreadsheet}
      />
      <p>
        Spreadsheets run text that starts with =, +, - or @ as a formula, convert text that looks
        like a number or a date, and round integers to 15 digits.{' '}
        {isForSpreadsheet
          ? 'These values will be prefixed with an apostrophe.'
          : 'Do not open this file in a spreadsheet.'}
      </p>
    </Dialog>
  )
}

function ResultView({ result }: { result: Result }) {
  const { statement, columns, rows } = result
  const [active, setActive] = useState({ row: 0, column: 0 })
  if (columns.length === 0) return <Empty icon={CircleCheck} title={describe(result)} />
  if (isPlan(statement)) return <Plan rows={rows} />
  const open = (): void => {
    const value = rows[active.row]?.[active.column]
    if (value !== undefined)
      showDialog(<ValueDialog column={columns[active.column]!.name} value={value} />)
  }
  return (
    <>
      <Grid
        label="Result"
        columns={columns}
        rowCount={rows.length}
        rowAt={(index) => rows[index] && { label: formatCount(index + 1), cells: rows[index] }}
        active={active}
        onMove={setActive}
        onOpen={open}
      />
      {rows.length === 0 && <Empty icon={Rows3} title="No rows" />}
    </>
  )
}

/**
 * Shows the result of EXPLAIN QUERY PLAN as a tree. Its columns are id, parent, unused and detail:
 * https://sqlite.org/eqp.html
 */
function Plan({ rows }: { rows: Result['rows'] }) {
  if (rows.length === 0)
    return <Empty icon={CircleCheck} title="This statement does not read any tables" />
  const stepsOf = (parent: unknown): preact.VNode | false => {
    const steps = rows.filter((row) => row[1] === parent && row[0] !== parent)
    return (
      steps.length > 0 && (
        <ul>
          {steps.map(([id, , , detail = null]) => (
            <li>
              <div>
                <code>{toText(detail)}</code>
                <Cost of={toText(detail)} />
              </div>
              {stepsOf(id)}
            </li>
          ))}
        </ul>
      )
    )
  }
  return (
    <div class="plan" tabIndex={0} role="group" aria-label="Query plan">
      {stepsOf(0n)}
    </div>
  )
}

function Cost({ of: step }: { of: string }) {
  if (/^SCAN (?!CONSTANT ROW)/.test(step)) return <Badge tone="warning">scan</Badge>
  if (step.includes('AUTOMATIC')) return <Badge tone="warning">automatic index</Badge>
  if (step.startsWith('USE TEMP B-TREE')) return <Badge tone="warning">sort</Badge>
  return step.startsWith('SEARCH') ? <Badge tone="good">lookup</Badge> : null
}
