// The long writes of a plan, and the small writes beside them.

import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { sleep, type Timer } from '@quorumlite/runtime'
import { runLongWrite, smallWrite } from '../../support/help-desk.ts'
import type { Coverage } from '../coverage.ts'
import { describe, type Machines } from '../full/cluster/machines.ts'
import { EXPECTED_CODES } from '../full/workload/expected-errors.ts'
import type { Services } from '../full/workload/services.ts'
import type { SeededRandom } from '../random.ts'
import { type Call, recordLong, recordSmall } from './history.ts'
import type { OnlinePlan, PlannedWrite, Sender } from './plan.ts'

export interface WorkloadOptions {
  readonly machines: Machines
  readonly plan: OnlinePlan
  readonly random: SeededRandom
  readonly coverage: Coverage
  readonly services: Services
  readonly clients: Record<'long' | 'small' | 'operator', Client> & { token?: Client }
  /** Whether a fault has been injected so far. */
  readonly hadFault: () => boolean
}

export const PRINCIPAL = 'app'
/** The principal may write to these tables, and never to `users`. */
export const GRANTED_TABLES = ['ledger', 'trail', 'comments', 'sessions', 'tags']

/** Small writes are frequent for this long after each step of a long write. */
const BUSY_MS = 25
const OPEN_CALLS_MAX = 8
/** Each fault can end a long write a few times. */
const CALLS_MAX = 12
const INVALID = /^(CONSTRAINT|SQL_ERROR)/
/** Errors that need no fault. */
const REFUSALS = ['TRANSACTION_TOO_LARGE', 'TRANSACTION_CONFLICT']

type Failure = Error & { readonly code?: string; readonly outcome?: string }

export class Workload {
  /** By database. */
  readonly calls: ReadonlyMap<string, Call[]>
  openCalls = 0
  readonly #options: WorkloadOptions
  readonly #random: SeededRandom
  readonly #aborts = new Map<AbortController, string>()
  #names = 0
  #timer: Timer | undefined
  #busyUntilMs = 0
  #isOver = false

  constructor(options: WorkloadOptions) {
    this.#options = options
    this.#random = options.random
    this.calls = new Map(options.plan.databases.map((name) => [name, []]))
  }

  /** Resolves when all long writes have ended. Small writes may still be open then. */
  async run(): Promise<void> {
    const { plan, machines } = this.#options
    const running: Promise<void>[] = []
    for (const planned of plan.writes) {
      if (!planned.overlaps) await Promise.all(running)
      this.stir()
      await sleep(machines.clock, this.#random.between(2, 20))
      running.push(this.#runLong(planned))
    }
    await Promise.all(running)
    this.stir()
    await sleep(machines.clock, 15)
    this.#isOver = true
    this.#timer?.cancel()
  }

  /** Makes small writes frequent for a while. */
  stir(): void {
    const nowMs = this.#options.machines.clock.nowMs()
    const wasBusy = nowMs < this.#busyUntilMs
    this.#busyUntilMs = nowMs + BUSY_MS
    if (!wasBusy && !this.#isOver) this.#schedule()
  }

  abort(database: string): void {
    for (const [controller, its] of this.#aborts) if (its === database) controller.abort()
  }

  #schedule(): void {
    const { clock } = this.#options.machines
    this.#timer?.cancel()
    const delayMs = this.#random.next() * (clock.nowMs() < this.#busyUntilMs ? 14 : 1_000)
    this.#timer = clock.setTimer(delayMs, () => {
      if (this.openCalls < OPEN_CALLS_MAX) void this.#runSmall()
      this.#schedule()
    })
  }

  /** Repeats the write until it has committed, may have, or cannot. */
  async #runLong(planned: PlannedWrite): Promise<void> {
    const { plan, clients, coverage, machines } = this.#options
    const { database, inTransaction } = planned
    const isVacuum = planned.write.name === 'vacuum'
    let { usesToken } = planned
    for (let calls = 0; calls < CALLS_MAX; calls++) {
      const name = `long-${this.#names++}`
      const statements = [...planned.write.statements, ...(isVacuum ? [] : [recordLong(name)])]
      const write = { ...planned.write, statements }
      const controller = new AbortController()
      const options = {
        inTransaction,
        database,
        timeoutMs: plan.longTimeoutMs,
        signal: controller.signal,
      }
      const client = usesToken ? clients.token! : clients.long
      this.#aborts.set(controller, database)
      // VACUUM leaves no mark, and changes nothing that SQL sees.
      const call = this.#begin(isVacuum ? undefined : database, name, write)
      const failure = await this.#settle(call, async () => {
        const { index, changes } = await runLongWrite(client, write, options)
        call.result = changes && { index, changes }
      })
      this.#aborts.delete(controller)
      coverage.count(`long write ${failure?.code ?? call.outcome}`)
      if (!failure && usesToken) coverage.count('long write with a token')
      if (!failure && inTransaction) coverage.count('long write in a transaction')
      if (call.outcome !== 'failed') return
      // The node refuses a rebuild that would lose what another long write has added.
      if (failure?.code === 'STATEMENT_REFUSED' && write.isMigration && plan.writes.length > 1)
        return
      const isDenied = usesToken && failure?.code === 'PERMISSION_DENIED'
      if (isDenied) usesToken = false
      else if (!(inTransaction && failure?.code === 'TRANSACTION_LOST')) this.#judge(call, failure!)
      await sleep(machines.clock, isDenied ? 1 : 50 * 1.5 ** calls)
    }
    machines.violations.push(`'${planned.write.name}' has failed ${CALLS_MAX} times`)
  }

  async #runSmall(): Promise<void> {
    const { plan, coverage, machines } = this.#options
    const random = this.#random
    const [database, sender] = [random.pick(plan.databases), random.pick(plan.senders)]
    if (sender === 'token' && random.chance(0.1)) return this.#grant(database)
    const name = `small-${this.#names++}`
    const writes = Array.from({ length: random.pick([1, 1, 2]) }, () => smallWrite(random))
    const own = writes.map(({ sql }) => sql)
    if (sender !== 'token' && random.chance(0.01)) own.push(`create table "${name}" (x)`)
    // A concurrent transaction generates other keys than plain SQLite, also in the trigger of `users`.
    const generatesKeys = own.some((it) => /^(insert|replace|update users)/.test(it))
    if (sender === 'concurrent transaction' && generatesKeys) return
    const statements = [...own, recordSmall(name)]
    const call = this.#begin(database, name, { statements })
    const failure = await this.#settle(call, () => this.#send(call, sender, database))
    if (!failure) coverage.count(`small write by ${sender}`)
    if (!failure && sender === 'token' && writes.some(({ table }) => table === 'users'))
      machines.violations.push(`${name} has changed a table without a grant`)
    const isDenied = sender === 'token' && failure?.code === 'PERMISSION_DENIED'
    if (failure && call.outcome === 'failed' && !isDenied) this.#judge(call, failure)
  }

  async #send(call: Call, sender: Sender, database: string): Promise<void> {
    const { clients, services } = this.#options
    const { statements } = call.write
    const awake = sender === 'service' ? services.awake() : []
    const service = awake.length > 0 ? this.#random.pick(awake) : undefined
    const client = service?.client ?? (sender === 'token' ? clients.token! : clients.small)
    if (sender === 'batch' || sender === 'token') {
      const results = await client.database(database).batch([...statements])
      call.result = { index: results[0]!.position.index, changes: results.map((it) => it.changes) }
      return
    }
    const work = client.database(database).transaction(
      async (tx) => {
        for (const sql of statements) await tx.execute(sql)
      },
      { concurrent: sender === 'concurrent transaction' },
    )
    const ended = service?.ended.then(() => {
      throw Object.assign(new Error('the process has ended'), { code: 'OUTCOME_UNKNOWN' })
    })
    await Promise.race([work, ended ?? work])
  }

  /** The first grant on a table changes the database's catalog. */
  async #grant(database: string): Promise<void> {
    const { clients, coverage } = this.#options
    const table = this.#random.pick(['tickets', 'events', 'audit'])
    this.openCalls++
    await clusterOf(clients.operator)
      .access.grant(PRINCIPAL, 'write', database, { table })
      .then(
        () => coverage.count('table granted'),
        () => undefined,
      )
    this.openCalls--
  }

  #begin(database: string | undefined, name: string, write: Call['write']): Call {
    const { machines } = this.#options
    const beganMs = machines.clock.nowMs()
    const call: Call = { name, write, beganMs, endedMs: Infinity, outcome: 'unknown' }
    if (database) this.calls.get(database)!.push(call)
    machines.log(`${name} begins in ${database}: ${write.statements.join('; ').slice(0, 160)}`)
    return call
  }

  async #settle(call: Call, send: () => Promise<void>): Promise<Failure | undefined> {
    const { machines } = this.#options
    this.openCalls++
    const failure = await send().then(
      () => undefined,
      (error: Failure) => error,
    )
    this.openCalls--
    call.endedMs = machines.clock.nowMs()
    if (!failure) call.outcome = 'committed'
    else {
      call.error = `${failure.code} ${failure.message}`
      call.outcome = outcomeOf(failure)
      if (call.outcome === 'unknown' || call.outcome === 'committed') this.#judge(call, failure)
    }
    machines.log(`${call.name}: ${call.error ?? call.outcome}`)
    return failure
  }

  /** Until the first fault, a long write must not make any request fail. */
  #judge({ name }: Call, failure: Failure): void {
    const { hadFault, machines } = this.#options
    const { code = '' } = failure
    if (REFUSALS.includes(code)) return
    if (hadFault() && (EXPECTED_CODES.has(code) || code === 'CANCELLED')) return
    machines.violations.push(`${name} has failed with ${code}: ${describe(failure)}`)
  }
}

function outcomeOf({ code = '', outcome }: Failure): Call['outcome'] {
  if (outcome === 'executed') return 'committed'
  if (outcome === 'unknown' || code === 'OUTCOME_UNKNOWN') return 'unknown'
  return INVALID.test(code) ? 'invalid' : 'failed'
}
