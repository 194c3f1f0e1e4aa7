// Each transfer also inserts three rows with its number: one before, between and after its updates.
// Its client ignores all errors, and sends the rest with its last baton to whichever gateway answers.

import { clusterOf } from '@quorumlite/cluster'
import { MAIN } from '@quorumlite/harness/command-line'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { expect, onTestFinished, test } from 'vitest'
import { type BankRead, checkBank } from '../../checkers/bank.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { CLOSE, HranaStream, send, transactionOf } from './gateway-fixture.ts'

const ROUNDS = scaled(2, { nightly: 20 })
const ACCOUNTS = 8
const BALANCE = 1_000_000
const BUILT_MAIN = MAIN.replace('/src/', '/dist/')

type Verdict = 'committed' | 'failed' | 'unknown'

class Bank {
  /** Those of the three nodes, and one without a node. */
  readonly urls: string[] = []
  readonly verdicts: Verdict[] = []
  readonly reads: BankRead[] = []
  /** Statements that were refused because their transaction had ended. */
  lostStatements = 0
  isOpen = true
  readonly #token: string
  readonly #random = createSeededRandom(SEED)

  constructor(token: string) {
    this.#token = token
  }

  get committed(): number {
    return this.verdicts.filter((verdict) => verdict === 'committed').length
  }

  async work(): Promise<void> {
    while (this.isOpen) {
      const id = this.verdicts.push('unknown') - 1
      const amount = 1 + this.#pick(9)
      const note = `insert into note values (${id})`
      const move = (by: number): string =>
        `update account set balance = balance + ${by} where id = ${this.#pick(ACCOUNTS)}`
      const statements = [note, move(-amount), note, move(amount), note]
      const kind = this.#pick(4)
      const transfer =
        kind === 0
          ? this.#batch(statements)
          : kind === 1
            ? this.#rqlite(statements)
            : this.#interactive(statements)
      this.verdicts[id] = await transfer.catch(() => 'unknown' as const)
      await this.#read().catch(() => undefined)
    }
  }

  /** Returns a function that sends the rest of a transfer, whose first half has run at this gateway. */
  async pause(gateway: number): Promise<() => Promise<Verdict>> {
    const id = this.verdicts.push('unknown') - 1
    const stream = new HranaStream(this.urls[gateway]!, this.#token)
    const note = `insert into note values (${id})`
    expect(
      await stream.run('begin', note, 'update account set balance = balance - 5 where id = 0'),
    ).toEqual(['ok', 'ok', 'ok'])
    return async () => {
      const rest = [note, 'update account set balance = balance + 5 where id = 1', note]
      return (this.verdicts[id] = await this.#finish(stream, rest))
    }
  }

  async #interactive(statements: readonly string[]): Promise<Verdict> {
    const stream = new HranaStream(this.#anyUrl(), this.#token)
    const [begun] = await stream.run('begin')
    return begun === 'ok' ? this.#finish(stream, statements) : 'failed'
  }

  async #finish(stream: HranaStream, statements: readonly string[]): Promise<Verdict> {
    for (const sql of statements) {
      const [outcome] = await this.#runAnywhere(stream, sql)
      if (outcome !== 'ok') this.lostStatements++
    }
    const [commit, rollback] = await this.#runAnywhere(stream, 'commit', 'rollback', CLOSE)
    return commit === 'ok' ? 'committed' : rollback === 'ok' ? 'failed' : 'unknown'
  }

  async #runAnywhere(stream: HranaStream, ...requests: (string | object)[]): Promise<unknown[]> {
    for (;;) {
      try {
        return await stream.run(...requests)
      } catch (error) {
        if (!this.isOpen) throw error
        stream.url = this.#anyUrl()
      }
    }
  }

  async #batch(statements: readonly string[]): Promise<Verdict> {
    const [batch] = await new HranaStream(this.#anyUrl(), this.#token).send(
      transactionOf(...statements),
      CLOSE,
    )
    if (batch!.error) return batch!.error.code === 'OUTCOME_UNKNOWN' ? 'unknown' : 'failed'
    return batch!.response!.result!.step_results.at(-2) ? 'committed' : 'failed'
  }

  async #rqlite(statements: readonly string[]): Promise<Verdict> {
    const response = await send(`${this.#anyUrl()}/db/execute?transaction`, this.#token, statements)
    const text = await response.text()
    return response.status === 409 ? 'unknown' : text.includes('"error"') ? 'failed' : 'committed'
  }

  async #read(): Promise<void> {
    const response = await send(
      `${this.#anyUrl()}/db/query?q=select+balance+from+account`,
      this.#token,
    )
    const { results } = (await response.json()) as { results?: { values?: number[][] }[] }
    const balances = results?.[0]?.values?.flat()
    if (balances) this.reads.push({ at: this.verdicts.length, balances })
  }

  #anyUrl(): string {
    return this.urls[this.#pick(this.urls.length)]!
  }

  #pick(count: number): number {
    return randomInteger(this.#random, 0, count - 1)
  }
}

async function startLoneGateway(addresses: string[]): Promise<{ child: Subprocess; url: string }> {
  const args = [BUILT_MAIN, 'gateway', '--connect', addresses.join(), '--listen', '127.0.0.1:0']
  const child = Subprocess.node(args, { output: 'inherit-stderr' })
  onTestFinished(() => child.kill())
  const line = await child.nextLine()
  return { child, url: (JSON.parse(line) as { url: string }).url }
}

test(
  `transfers are whole while ${ROUNDS} leaders and ${ROUNDS} gateways are killed`,
  { tags: ['posix'] },
  async () => {
    await using cluster = await ProcessCluster.start(3, () => ({ args: ['--http', '127.0.0.1:0'] }))
    const client = await cluster.connect()
    await client.execute(
      'create table account (id integer primary key, balance); create table note (transfer)',
    )
    await client.executeMany(
      'insert into account values (?, ?)',
      Array.from({ length: ACCOUNTS }, (_, id) => [id, BALANCE]),
    )
    await clusterOf(client).access.grant('bank', 'write', 'main')
    const bank = new Bank((await clusterOf(client).access.createToken('bank')).token)
    onTestFinished(() => void (bank.isOpen = false))
    let lone = await startLoneGateway(cluster.peers)
    bank.urls.push(...cluster.nodes.map(({ ready }) => ready.http!), lone.url)
    const workers = Array.from({ length: 6 }, () => bank.work())
    const commitMore = async (): Promise<void> => {
      const wanted = bank.committed + 25
      await expect.poll(() => bank.committed).toBeGreaterThan(wanted)
    }

    // Every second kill hits a transaction for certain. The others hit whatever the workers do.
    for (let round = 0; round < ROUNDS; round++) {
      await commitMore()
      const leader = await cluster.leader(client)
      let resume = round % 2 === 0 ? await bank.pause(3) : undefined
      await cluster.nodes[leader]!.kill()
      // Whether it goes on with the next leader depends on who takes the next rowid of a note first.
      await resume?.()
      await commitMore()
      bank.urls[leader] = (await cluster.startNode(leader)).ready.http!
      resume = round % 2 === 0 ? await bank.pause(3) : undefined
      await lone.child.kill()
      expect(await resume?.()).not.toBe('committed')
      lone = await startLoneGateway(cluster.peers)
      bank.urls[3] = lone.url
    }
    await commitMore()
    bank.isOpen = false
    await Promise.all(workers)

    const balances = (await client.query<{ balance: number }>('select balance from account')).map(
      (row) => row.balance,
    )
    expect(checkBank([...bank.reads, { at: Infinity, balances }], ACCOUNTS * BALANCE)).toEqual([])
    const counted = await client.query('select transfer, count(*) from note group by 1', [], {
      values: true,
    })
    const notes = new Map(counted.map(([id, count]) => [Number(id), Number(count)]))
    const allowed = { committed: [3], failed: [0], unknown: [0, 3] }
    expect(
      [...bank.verdicts.entries()].filter(
        ([id, verdict]) => !allowed[verdict].includes(notes.get(id) ?? 0),
      ),
    ).toEqual([])
    expect(bank.lostStatements).toBeGreaterThanOrEqual(3)
    expect(await lone.child.stop()).toBe(0)
    console.log(
      `${bank.committed} transfers, ${bank.reads.length} reads, ${bank.lostStatements} statements of lost transactions`,
    )
  },
)
