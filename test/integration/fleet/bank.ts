import { fileURLToPath } from 'node:url'
import { ProcessFleet } from '@quorumlite/harness/process-fleet'
import type { Client, Database, Row } from 'quorumlite'
import { changes, enableChanges, liveQuery } from 'quorumlite/changes'
import { expect } from 'vitest'

const SERVICE = fileURLToPath(new URL('bank-service.js', import.meta.url))
const SCHEMA = [
  'create table account (id integer primary key, balance integer not null)',
  'insert into account values (0, 0), (1, 0), (2, 0), (3, 0), (4, 0), (5, 0), (6, 0), (7, 0), (8, 0), (9, 0)',
  // Without a unique constraint, a transfer that is executed twice leaves two rows.
  'create table transfer (id text, source integer, target integer, amount integer)',
  'create index transfer_by_id on transfer (id)',
]
const ACCOUNTS = 'select id, balance from account order by id'
const TRANSFERS = 'select * from transfer order by rowid'
const BALANCES_BY_TRANSFERS = `select id, (select total(amount) from transfer where target = account.id)
  - (select total(amount) from transfer where source = account.id) as balance from account order by id`
const SUMMARY =
  'select count(*) as count, (select sum(balance) from account) as total from transfer'

/** Processes of bank-service.js, and what they have reported about their transfers. */
export class Bank implements AsyncDisposable {
  readonly processes: ProcessFleet
  /** The lines about calls that have failed. */
  readonly failures: string[] = []
  acknowledged = 0
  localReads = 0
  /** The last word about each transfer: `sent`, `acknowledged`, `refused` or `unknown`. */
  readonly #outcomes = new Map<string, string>()
  /** The lines about wrong results, and any other output, such as that of a crash. */
  readonly #surprises: string[] = []
  #idle = 0

  static async prepare(): Promise<Bank> {
    return new Bank(await ProcessFleet.create())
  }

  private constructor(processes: ProcessFleet) {
    this.processes = processes
  }

  grow(clusters: number): Promise<void> {
    return this.processes.grow(clusters, { main: SERVICE, onOutput: (line) => this.#note(line) })
  }

  /** Creates the database, and lets all processes begin their transfers. */
  async open(client: Client): Promise<void> {
    await client.createDatabase('bank')
    await client.database('bank').batch(SCHEMA)
    // The feed is a part of the database, and each move would take longer if it grew without end.
    await enableChanges(client.database('bank'), { keepBytes: 2 ** 20 })
    for (const i of this.processes.nodes.keys()) this.beginWork(i)
  }

  beginWork(i: number): void {
    this.processes.nodes[i]!.signal('SIGUSR2')
  }

  async restart(i: number): Promise<void> {
    await this.processes.startNode(i)
    this.beginWork(i)
  }

  async acknowledgeMore(count: number): Promise<void> {
    const goal = this.acknowledged + count
    await expect.poll(() => this.acknowledged, { interval: 10 }).toBeGreaterThanOrEqual(goal)
  }

  /** Ends the transfers, and compares the database with what the processes were told. */
  async closeAndAudit(db: Database): Promise<void> {
    const { nodes } = this.processes
    this.#idle = 0
    for (const node of nodes) node.signal('SIGUSR2')
    await expect.poll(() => this.#idle).toBe(nodes.length)
    const ids = (await db.query<{ id: string }>(TRANSFERS)).map(({ id }) => id)
    const stored = new Set(ids)
    const idsWith = (outcome: string): string[] =>
      [...this.#outcomes].flatMap(([id, it]) => (it === outcome ? [id] : []))
    expect({
      surprises: this.#surprises,
      lost: idsWith('acknowledged').filter((id) => !stored.has(id)),
      doubled: ids.length - stored.size,
      refusedButStored: idsWith('refused').filter((id) => stored.has(id)),
    }).toEqual({ surprises: [], lost: [], doubled: 0, refusedButStored: [] })
    expect(await db.query(ACCOUNTS)).toEqual(await db.query(BALANCES_BY_TRANSFERS))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.processes[Symbol.asyncDispose]()
  }

  #note(line: string): void {
    const [word = '', id = ''] = line.split(' ')
    if (['sent', 'acknowledged', 'refused', 'unknown'].includes(word)) this.#outcomes.set(id, word)
    if (['refused', 'unknown', 'unread'].includes(word)) this.failures.push(line)
    else if (word === 'acknowledged') this.acknowledged++
    else if (word === 'local') this.localReads++
    else if (word === 'idle') this.#idle++
    else if (word !== 'sent') this.#surprises.push(line)
  }
}

/** A consumer of the bank's change feed and a live query, which are each opened only once. */
export class BankWatchers implements AsyncDisposable {
  readonly #db: Database
  readonly #stop = new AbortController()
  readonly #running: Promise<unknown>
  readonly #accounts: Row[] = []
  readonly #transfers: Row[] = []
  /** The kinds of the feed's changes that are no rows. Only its snapshot has such changes. */
  readonly #otherChanges: string[] = []
  readonly #errors: unknown[] = []
  #summary = { count: 0, total: 0 }

  constructor(db: Database) {
    this.#db = db
    const tasks = [this.#consumeFeed(), this.#followQuery()]
    this.#running = Promise.all(tasks.map((it) => it.catch((error) => this.#errors.push(error))))
  }

  /** Waits until both have the last state of the database, which nobody writes any more. */
  async expectCurrent(): Promise<void> {
    const transfers = await this.#db.query(TRANSFERS)
    const count = transfers.length
    await expect
      .poll(() => this.#errors.length > 0 || [this.#transfers.length, this.#summary.count])
      .toSatisfy((counts) => counts === true || counts.every((it: number) => it >= count))
    expect(this.#errors).toEqual([])
    expect(this.#summary).toEqual({ count, total: 0 })
    expect(this.#transfers).toEqual(transfers)
    expect(this.#accounts).toEqual([...(await this.#db.query(ACCOUNTS))])
    expect(this.#otherChanges).toEqual(['reset', 'reload', 'reload'])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort()
    await this.#running
  }

  async #consumeFeed(): Promise<void> {
    for await (const batch of changes(this.#db, { after: 'snapshot', signal: this.#stop.signal })) {
      for (const change of batch.changes) {
        if (change.op !== 'insert' && change.op !== 'update') this.#otherChanges.push(change.op)
        else if (change.table === 'transfer') this.#transfers.push(change.after)
        else {
          const id = Number(change.after['id'])
          expect(change.before).toEqual(this.#accounts[id])
          this.#accounts[id] = change.after
        }
      }
    }
  }

  async #followQuery(): Promise<void> {
    const { signal } = this.#stop
    const live = liveQuery<{ count: number; total: number }>(this.#db, SUMMARY, [], { signal })
    for await (const [summary] of live) {
      expect(summary!.total).toBe(0)
      expect(summary!.count).toBeGreaterThanOrEqual(this.#summary.count)
      this.#summary = summary!
    }
  }
}
