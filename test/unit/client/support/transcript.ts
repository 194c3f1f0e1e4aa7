// Runs the commands of a transcript against the driver. ../transcripts/README.md explains them.

import { type Client, connect } from '@quorumlite/client'
import { connectEmbedded, RemoteDatabase } from '@quorumlite/client/internal'
import { type ErrorCode, QuorumliteError } from '@quorumlite/wire'
import { expect } from 'vitest'
import { parse } from 'yaml'
import { KEEP_ALIVE_MS } from '../../../../packages/core/client/src/limits.ts'
import { FakeCluster } from './fake-cluster.ts'
import { ScriptedApplication } from './scripted-application.ts'
import { type Fault, ScriptedLeader } from './scripted-leader.ts'
import { ScriptedThread } from './scripted-thread.ts'

interface Call {
  readonly command: string
  /** Its value or its error, once it has ended. */
  outcome?: string
  hasWaited: boolean
}

/** Returns the transcript with the output that its commands have now. */
export async function runTranscript(transcript: string): Promise<string> {
  const lines = transcript.split('\n').filter((line) => !line.startsWith(' '))
  const output: string[] = []
  const print = (line: string): void => void output.push(`    ${line}`)
  const cluster = await FakeCluster.start(2)
  cluster.network.setDelay({ minMs: 0, maxMs: 0 })
  // With a time of 0, adding it and subtracting it would have the same result.
  await cluster.clock.advance(60_000)
  const thread = new ScriptedThread(cluster.clock, print)
  const client = await connectTo(cluster, lines.includes('embedded') ? thread : undefined)
  // The first write would be delayed by the opening of its session.
  await cluster.settle(client.execute('insert first'))
  const run = new TranscriptRun(cluster, client, thread, print)
  for (const line of lines) {
    output.push(line)
    if (!line.startsWith('#') && line !== 'embedded') await run.step(line)
  }
  const result = output.join('\n')
  expect.soft(await run.findLeaks(), `what is left after\n${result}\n`).toEqual([])
  return result
}

function connectTo(cluster: FakeCluster, thread: ScriptedThread | undefined): Promise<Client> {
  const options = cluster.connectOptions()
  const reader = {
    timelineId: cluster.log.timelineId,
    query: () => 'no_lease' as const,
    countPath: () => undefined,
    transactions: thread,
  }
  const node = { nodeId: 2, reader, health: () => ({ ready: true, leader: false }) }
  return cluster.settle(thread ? connectEmbedded(options, node) : connect(options))
}

class TranscriptRun {
  readonly #cluster: FakeCluster
  readonly #client: Client
  readonly #thread: ScriptedThread
  readonly #leader: ScriptedLeader
  readonly #application: ScriptedApplication
  readonly #print: (line: string) => void
  readonly #calls = new Set<Call>()

  constructor(
    cluster: FakeCluster,
    client: Client,
    thread: ScriptedThread,
    print: (line: string) => void,
  ) {
    this.#cluster = cluster
    this.#client = client
    this.#thread = thread
    this.#print = print
    this.#leader = new ScriptedLeader(cluster, print)
    this.#application = new ScriptedApplication(client, print)
  }

  /** Runs the commands of one line, and all that follows from them without time passing. */
  async step(line: string): Promise<void> {
    const states = this.#application.sessionStates
    const commands = line.split(' & ')
    let waitMs = 0
    for (const command of commands) {
      if (command.startsWith('wait ')) waitMs = Number(command.slice('wait '.length))
      else if (!this.#direct(command)) this.#call(command)
    }
    await this.#cluster.clock.advance(waitMs)
    for (const call of this.#calls) this.#report(call, line)
    for (const [i, state] of this.#application.sessionStates.entries())
      if (states[i] && state !== states[i]) this.#print(state)
  }

  /** Closes the client, and lists what the ended transactions have left behind. */
  async findLeaks(): Promise<string[]> {
    const { clock, nodes } = this.#cluster
    const { queues } = RemoteDatabase.contextOf(this.#client)!.transactions
    const leaks = [
      ...[...this.#calls].map(({ command }) => `the call ${command}`),
      ...[...this.#leader.open.keys()].map((id) => `transaction #${id}`),
      ...this.#leader.faults.map(({ part }) => `the fault for ${part}`),
      ...[...this.#thread.connections].map(() => 'a connection in the thread'),
      ...['main', 'shop', 'mail'].filter((it) => queues.find(it)).map((it) => `the queue of ${it}`),
    ]
    const requests = (): number => [...nodes.values()].flatMap((node) => node.requests).length
    const before = requests()
    await clock.advance(10 * KEEP_ALIVE_MS)
    if (requests() - before >= 10) leaks.push('keep-alives')
    const closedAtMs = clock.nowMs()
    await this.#cluster.settle(this.#client.close({ drainMs: 5_000 }))
    if (clock.nowMs() - closedAtMs >= 5_000) leaks.push('a call that close() waits for')
    await clock.advance(100)
    if (clock.timerCount > 0) leaks.push('a timer')
    return leaks
  }

  /** Returns false unless the command is one for the cluster or the thread. */
  #direct(command: string): boolean {
    const [leader, cluster] = [this.#leader, this.#cluster]
    const [verb = '', ...words] = command.split(' ')
    const [text, last] = [words.join(' '), words.at(-1)]
    const disconnect = (): void => {
      leader.forget()
      cluster.leader!.dropStreams()
    }
    const elect = (): void => {
      leader.forget()
      cluster.lead(cluster.leaderId === 1 ? 2 : 1)
    }
    const actions: Record<string, () => unknown> = {
      hold: () => leader.faults.push({ part: text, fault: 'hold' }),
      answer: () =>
        leader.faults.push({ part: words.slice(0, -2).join(' '), fault: last as Fault }),
      release: () => leader.release(last as Fault | undefined),
      end: () => leader.end(Number(words[0]!.slice(1)), last as ErrorCode),
      change: () => leader.changed.add(text),
      others: () => leader.sequence++,
      recreate: () => leader.databaseId++,
      recover: () => (cluster.log.timelineId = Buffer.from('history-2')),
      disconnect,
      elect,
      failover: () => [disconnect(), elect()],
      outage: () => [cluster.kill(2), cluster.lead()],
      thread: () => Object.assign(this.#thread, parse(text)),
    }
    actions[verb]?.()
    return verb in actions
  }

  #call(command: string): void {
    const call: Call = { command, hasWaited: false }
    this.#calls.add(call)
    const ended = this.#application.run(command).then(valueText, errorText)
    void ended.then((outcome) => (call.outcome = outcome))
  }

  /** A call that succeeds at once prints nothing, unless it has a value. */
  #report(call: Call, line: string): void {
    const { command, hasWaited, outcome = 'waits' } = call
    const subject = command === line && !hasWaited ? '' : `${command} `
    if (outcome !== (hasWaited ? 'waits' : 'ok')) this.#print(`${subject}→ ${outcome}`)
    if (call.outcome) this.#calls.delete(call)
    call.hasWaited = true
  }
}

function valueText(value: unknown): string {
  if (value === undefined) return 'ok'
  return JSON.stringify(value, (key, each: unknown) => {
    if (key === 'position') return undefined
    return typeof each === 'bigint' ? `${each}n` : each
  })
}

function errorText(error: Error): string {
  if (!(error instanceof QuorumliteError)) return String(error)
  const { code, message, sql, cause, hint, details } = error
  const { outcome, statementIndex } = details as { outcome?: string; statementIndex?: number }
  const facts = [
    outcome,
    sql !== undefined && `in ${sql}`,
    details.sqliteCode !== undefined && 'of SQLite',
    statementIndex !== undefined && `index ${statementIndex}`,
    cause instanceof Error && `from ${(cause as QuorumliteError).code ?? cause.name}`,
    hint !== new QuorumliteError(code, '').hint && `hint "${hint.split(' ', 3).join(' ')}…"`,
  ].filter((fact) => typeof fact === 'string')
  const text = message.replaceAll(/ \(\/memory\/.*?\)|: the peer aborted the stream/g, '')
  return `${code}: ${text}${facts.length > 0 ? ` [${facts.join(', ')}]` : ''}`
}
