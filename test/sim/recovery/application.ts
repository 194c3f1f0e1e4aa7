import assert from 'node:assert/strict'
import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { QuorumliteError } from '@quorumlite/wire'
import { toProgress, type Ledger } from './ledger.ts'

export type Note = (event: string, details?: string) => void

/** What the applications of a run share. */
export interface Records {
  readonly ledger: Ledger
  /** The tokens whose revocation was acknowledged, by their ids. */
  readonly revoked: Map<string, string>
  nextValue: number
}

/** While there is no cluster, or no cluster on the timeline of the client. */
const EXPECTED_CODES =
  /^(TIMEOUT|NO_LEADER|NOT_EXECUTED|OUTCOME_UNKNOWN|UNAVAILABLE|WRONG_TIMELINE|NOT_FOUND|NOT_FOUND)$/

/** A client that stays connected through recoveries, and makes one call at a time. */
export class Application {
  readonly client: Client
  readonly #records: Records
  readonly #note: Note
  /** Its acknowledged values since it was last told of a loss. */
  #own: number[] = []
  #token: { readonly id: string; readonly token: string } | undefined

  constructor(client: Client, records: Records, note: Note) {
    this.client = client
    this.#records = records
    this.#note = note
  }

  write(): Promise<void> {
    return this.#attempt(async () => {
      const value = this.#records.nextValue++
      const { position } = await this.client.execute('insert into t values (?)', [value])
      this.#records.ledger.acknowledge(value, position)
      this.#own.push(value)
      this.#note('write', `${value} at ${position.index}`)
    })
  }

  read(): Promise<void> {
    return this.#attempt(async () => {
      const { ledger } = this.#records
      const earlier = new Set(ledger.values)
      const rows = await this.client.query('select a from t')
      const values = new Set(rows.map(({ a }) => a))
      const missing = this.#own.filter((value) => !values.has(value))
      assert.deepEqual(missing, [], 'a client misses its own writes, and has got no error')
      const lost = ledger
        .valuesOf(toProgress(rows.position).timeline)
        .filter((value) => earlier.has(value) && !values.has(value))
      assert.deepEqual(lost, [], 'a timeline has lost its own writes')
    })
  }

  /** Creates a token, or revokes the last one. */
  changeToken(): Promise<void> {
    const { access } = clusterOf(this.client)
    const last = this.#token
    this.#token = undefined
    return this.#attempt(async () => {
      if (!last) {
        this.#token = await access.createToken('api')
        return
      }
      await access.revokeToken(last.id)
      this.#records.revoked.set(last.id, last.token)
      this.#note('token revoked')
    })
  }

  async #attempt(call: () => Promise<void>): Promise<void> {
    try {
      await call()
    } catch (error) {
      if (!(error instanceof QuorumliteError)) throw error
      if (error.code === 'TIMELINE_CHANGED') {
        this.#own = []
        this.#note('client told of its loss')
      } else if (!EXPECTED_CODES.test(error.code)) throw error
    }
  }
}
