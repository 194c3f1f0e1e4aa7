import { Database, ListTree, Play, Square, SquareTerminal } from 'lucide'
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { linkTo } from '../../route.ts'
import { hasAccess, useSession, useSqlClient } from '../../session.ts'
import { listColumns } from '../../sql/schema.ts'
import { isDestructive, type ScriptStatement, splitScript } from '../../sql/script.ts'
import { Button, CodeBlock, Switch } from '../../ui/controls.tsx'
import { Dialog, showDialog } from '../../ui/dialogs.tsx'
import { SqlText } from '../../ui/sql-text.tsx'
import { Empty, Loaded, Loading } from '../../ui/states.tsx'
import { useLiveQuery } from '../../ui/use-live-query.ts'
import { useCounter, useResource } from '../../ui/use-resource.ts'
import { recordStatus, rememberQueries } from '../../runs/history.ts'
import { QueryHistory } from './query-history.tsx'
import { QueryRun, statusOf } from '../../runs/query-run.ts'
import { Results } from './results.tsx'
import { liveStatementOf, withLiveRows } from '../../runs/script-run.ts'
import { SqlEditor } from './sql-editor.ts'

const DATABASE_KEY = 'quorumlite.database'
const RUN_KEYS = navigator.userAgent.includes('Mac') ? '⌘ Enter' : 'Ctrl Enter'

export function QueryPage({ database }: { database: string | undefined }) {
  const { gateway } = useSession()
  const list = useResource((signal) => gateway.get('databases', signal), [])
  return (
    <div class="workspace">
      <Loaded from={list}>
        {({ databases }) => {
          const names = databases.map(({ name }) => name)
          const usual = [sessionStorage.getItem(DATABASE_KEY), 'main', names[0]]
          // A database named in the address is used even if it is not in the list, so that a query
          // never runs on another database than the user asked for.
          const chosen = database || usual.find((name) => name && names.includes(name))
          return chosen ? (
            <QueryEditor key={chosen} database={chosen} names={[...new Set([...names, chosen])]} />
          ) : (
            <Empty icon={Database} title="No databases">
              There are no databases that this token has permission to read.
            </Empty>
          )
        }}
      </Loaded>
    </div>
  )
}

function QueryEditor({ database, names }: { database: string; names: readonly string[] }) {
  const { me, work } = useSession()
  const client = useSqlClient(database)
  const schema = useResource((signal) => listColumns(client, signal), [])
  const host = useRef<HTMLDivElement>(null)
  const editor = useRef<SqlEditor>(null)
  const [, render] = useCounter()
  const latest = work.runs.get(database)
  const outcome = latest?.outcome
  const running = latest && !outcome
  const [isLive, setLive] = useState(false)
  const followed = outcome?.results[0] ? liveStatementOf(outcome.statements) : undefined
  const live = useLiveQuery(database, followed, isLive)
  const shown = useMemo(
    () => (outcome && live.result ? withLiveRows(outcome, live.result) : outcome),
    [outcome, live.result],
  )
  useEffect(() => {
    void latest?.aged.then(render)
    void latest?.ended.then(latest.isWrite ? schema.reload : render)
  }, [latest])
  // Leaving the page cancels a query, because nobody would see its rows. A write runs to
  // completion, and its outcome is shown when the user returns.
  useLayoutEffect(
    () => () => {
      const left = work.runs.get(database)
      if (left?.isWrite && (!left.outcome || left.outcome.error)) return
      left?.stop()
      work.runs.delete(database)
    },
    [],
  )

  const execute = (statements: readonly ScriptStatement[]): QueryRun | undefined => {
    if (work.runs.get(database)?.blocks(statements)) return undefined
    const started = new QueryRun(client, statements, hasAccess(me, 'write', database))
    work.runs.set(database, started)
    render()
    return started
  }
  const run = (): void => {
    const { script } = editor.current!
    const statements = splitScript(script)
    if (statements.length === 0 || work.runs.get(database)?.blocks(statements)) return
    const start = (): void => {
      const started = execute(statements)
      if (!started) return
      const query = { sql: script.trim(), database, timeMs: Date.now(), status: 'unknown' } as const
      rememberQueries(me.name, [query])
      void started.ended.then((ended) => recordStatus(me.name, query, statusOf(ended)))
    }
    const destructive = statements.filter(isDestructive).map(({ sql }) => `${sql.slice(0, 500)};`)
    if (destructive.length === 0) return start()
    showDialog(
      <Dialog title={`Run this script on ${database}?`} action="Run" danger wide onSubmit={start}>
        <p>
          This script drops a schema object or modifies every row in a table. Foreign keys are
          enabled at the start of each run, so deletes may cascade to referencing rows.
        </p>
        <CodeBlock label="Statements">
          <SqlText sql={destructive.join('\n')} />
        </CodeBlock>
      </Dialog>,
    )
  }
  const explain = (): void => {
    // Pragmas are skipped: they have no plan, and SQLite applies some of them while it compiles
    // them, even under EXPLAIN.
    const plans = splitScript(editor.current!.script)
      .filter(({ words }) => words[0] !== 'pragma')
      .flatMap(({ sql, words }) =>
        splitScript(words[0] === 'explain' ? sql : `explain query plan ${sql}`),
      )
    if (plans.length > 0) execute(plans)
  }
  const switchLive = (isOn: boolean): void => {
    setLive(isOn)
    // Turning the switch on runs the script only if it is a single query. It must never run a
    // write.
    if (isOn && !followed && liveStatementOf(splitScript(editor.current!.script))) run()
  }

  const latestRun = useRef(run)
  latestRun.current = run
  useLayoutEffect(() => {
    sessionStorage.setItem(DATABASE_KEY, database)
    editor.current = new SqlEditor(host.current!, {
      text: work.draft,
      onChange: (text) => (work.draft = text),
      onRun: () => latestRun.current(),
    })
    return () => editor.current!.destroy()
  }, [])
  useEffect(() => schema.data && editor.current!.setSchema(schema.data), [schema.data])

  return (
    <>
      <header class="toolbar">
        <h1>Query</h1>
        <select
          aria-label="Database"
          value={database}
          disabled={!!running}
          onChange={({ currentTarget }) => (location.hash = linkTo('query', currentTarget.value))}
        >
          {names.map((name) => (
            <option value={name}>{name}</option>
          ))}
        </select>
        <span class="spacer" />
        <Switch isOn={isLive} title="Refresh query results automatically" onChange={switchLive}>
          Live
        </Switch>
        {/* Stop does not take the place of Run, where a double tap would hit it. */}
        {running ? (
          <Button key="stop" look="danger" icon={Square} onClick={() => latest.stop()}>
            Stop
          </Button>
        ) : (
          <Button key="explain" icon={ListTree} onClick={explain}>
            Explain
          </Button>
        )}
        <Button
          look="primary"
          icon={Play}
          disabled={!!(running || latest?.isRecentWrite)}
          onClick={run}
        >
          Run
        </Button>
      </header>
      <div class="panes">
        <div class="main-pane">
          <div ref={host} class="editor" />
          {running ? (
            <Loading />
          ) : shown ? (
            <Results key={latest} run={shown} live={isLive && (followed ? live : 'impossible')} />
          ) : (
            <Empty icon={SquareTerminal} title="Results appear here">
              <kbd>{RUN_KEYS}</kbd> runs the selection, or the whole script. <kbd>Ctrl Space</kbd>{' '}
              autocompletes names.
            </Empty>
          )}
        </div>
        <QueryHistory
          database={database}
          isRunning={!!running}
          onChoose={(sql) => editor.current!.replaceText(sql)}
        />
      </div>
    </>
  )
}
