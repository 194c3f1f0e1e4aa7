// A real node has one failure after the other: objects are deleted or altered, listings are cut
// off, its disk is lost or replaced by an older copy, and it runs only briefly. A restore has to
// give the requested state or a typed error, and what was reported as archived has to be restorable
// then.

import * as fs from 'node:fs'
import { join } from 'node:path'
import type { RestoreOptions } from '@quorumlite/archive'
import { open, type OpenOptions, type Quorumlite, QuorumliteError } from 'quorumlite'
import { backup, openArchive } from 'quorumlite/archive'
import { expect, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import { directoryForTest } from '../../support/directories.ts'
import { FakeS3 } from '../../support/fake-s3.ts'
import { scaled } from '../../support/scale.mjs'
import { serveS3 } from '../../support/serve-s3.ts'
import { type ListingQuirks, withQuirks } from '../../support/quirky-s3.ts'
import { seeds } from '../../support/seed.ts'

const ROUNDS = scaled(1, { nightly: 30 })
const STEPS = 40
const TIMEOUTS = { closeTimeoutMs: 120_000, silenceTimeoutMs: 1_000 }
const ROWS = "select group_concat(n, ' ') as rows from (select n from t order by n)"

/** The content of the database after a write. No two writes of a test have the same. */
interface State {
  readonly index: number
  readonly timelineId: string
  readonly rows: string
}

class World {
  readonly log: string[] = []
  readonly #random: SeededRandom
  readonly #directory = directoryForTest()
  readonly #dataDir = join(this.#directory, 'node')
  readonly #s3 = new FakeS3()
  readonly #store = { credentials: this.#s3.options.credentials }
  readonly #states: State[] = []
  readonly #copies: string[] = []
  #url = ''
  #quirks: Partial<ListingQuirks> = {}
  #writes = 0
  /** The last state that was reported as archived. Undefined after an object was harmed. */
  #safe: State | undefined
  /** A node that stops only checks that files exist. */
  #hasAlteredObjects = false

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
  }

  async serve(): Promise<void> {
    this.#url = await serveS3((...request) => withQuirks(this.#s3, this.#quirks).fetch(...request))
  }

  async step(): Promise<void> {
    const often = ['job', 'backup', 'deleteObject'] as const
    const rare = ['unarchivedJob', 'alterObject', 'cutListings', 'loseDisk'] as const
    const disks = ['copyDisk', 'setBack'] as const
    const name = this.#random.pick([...often, ...often, ...rare, ...disks, ...disks])
    this.log.push(name)
    await this[name]()
    await this.#checkSomeRestore()
  }

  async job(archive: Partial<OpenOptions['archive']> = {}): Promise<void> {
    const settings = { url: this.#url, ...this.#store, ...TIMEOUTS, ...archive }
    const ql = await this.#open({ archive: settings }).catch((error: unknown) => {
      // An older disk is refused until a backup has given it a timeline of its own.
      expect(this.log).toContain('setBack')
      expect(String(error)).toContain('is older than its archive')
    })
    if (!ql) return
    const state = await this.#write(ql)
    const { archiveError } = await ql.close()
    // An older disk may belong to a cluster that has got a successor since.
    if (archiveError && this.log.includes('setBack'))
      expect(archiveError.cause ?? archiveError.message).toMatchObject({ code: 'ARCHIVE_IN_USE' })
    else expect(archiveError).toBeUndefined()
    this.#safe = state
    if (this.#hasAlteredObjects) return
    const prefixes = new Set(this.#s3.keys(/\/catalog\//).map((key) => key.split('/')[0]!))
    const latest = []
    for (const timeline of prefixes) latest.push(await this.#restore({ timeline }))
    expect(latest).toContain(state.rows)
  }

  async backup(): Promise<void> {
    await using ql = await this.#open({})
    const state = await this.#write(ql)
    const { timeline, index } = await backup(ql.client, this.#url, this.#store)
    for (const at of [{ index }, 'latest'])
      expect(await this.#restore({ timeline, at })).toBe(state.rows)
    this.#safe = state
  }

  async unarchivedJob(): Promise<void> {
    await using ql = await this.#open({})
    await this.#write(ql)
  }

  deleteObject(): void {
    const key = this.#pickObject()
    if (key) this.#s3.objects.delete(key)
  }

  alterObject(): void {
    const key = this.#pickObject()
    const bytes = key && Buffer.from(this.#s3.objects.get(key)!)
    if (!bytes || bytes.length === 0) return
    bytes[Math.floor(this.#random.next() * bytes.length)]! ^= 0x10
    this.#s3.objects.set(key, bytes)
    this.#hasAlteredObjects = true
  }

  cutListings(): void {
    const truncation = this.#random.pick(['token', 'marker', 'flag', 'silent'] as const)
    this.#quirks = { pageKeys: this.#random.pick([2, 5, 1_000]), truncation }
  }

  copyDisk(): void {
    const copy = join(this.#directory, `copy-${this.#copies.length}`)
    fs.cpSync(this.#dataDir, copy, { recursive: true })
    this.#copies.push(copy)
  }

  setBack(): void {
    if (this.#copies.length === 0) return
    fs.rmSync(this.#dataDir, { recursive: true })
    fs.cpSync(this.#random.pick(this.#copies), this.#dataDir, { recursive: true })
  }

  /** The supervisor starts the node again, and an operator steps in if that fails. */
  async loseDisk(): Promise<void> {
    fs.rmSync(this.#dataDir, { recursive: true })
    const hasHistory = this.#s3.keys(/^[\da-f]{32}-/).length > 0
    const ifExists = this.#random.pick(['refuse', 'restore', 'restore'] as const)
    this.log.push(ifExists)
    const archive = { url: this.#url, ...this.#store, ifExists, ...TIMEOUTS }
    const ql = await this.#open({ archive }).catch((error: unknown) => {
      if (!(error instanceof QuorumliteError) || !hasHistory) throw error
      if (ifExists === 'refuse') expect(error.code).toBe('ARCHIVE_IN_USE')
      else expect(['ARCHIVE_AMBIGUOUS', 'ARCHIVE_DAMAGED', 'NOT_IN_ARCHIVE']).toContain(error.code)
    })
    if (ql && hasHistory) {
      expect(ifExists).toBe('restore')
      const rows = await ql.db.query(ROWS).then(
        ([row]) => row!['rows'],
        () => undefined,
      )
      if (this.#safe) expect(rows).toBe(this.#safe.rows)
    }
    await ql?.close()
    await this.job({ ifExists: 'start-anew' })
  }

  /** Histories that have diverged use the same indexes, so any state of that position is right. */
  async #checkSomeRestore(): Promise<void> {
    const { index, timelineId } = this.#random.pick(this.#states)
    const outcome = await this.#restore({ at: { index, timelineId } })
    if (outcome instanceof QuorumliteError) return
    const earlier = this.#states.filter((it) => it.timelineId === timelineId && it.index <= index)
    const hasDiverged = this.log.includes('setBack')
    const allowed = hasDiverged ? earlier : earlier.filter((it) => it.index === index)
    expect(allowed.map(({ rows }) => rows)).toContain(outcome)
    const latest = await this.#restore({})
    if (this.#safe && !(latest instanceof QuorumliteError)) expect(latest).toBe(this.#safe.rows)
  }

  #open(options: Partial<OpenOptions>): Promise<Quorumlite> {
    const client = { timeoutMs: 120_000 }
    const quiet = { threads: 'inline', onEvent: () => undefined } as const
    return open({ dataDir: this.#dataDir, bootstrap: true, client, ...quiet, ...options })
  }

  async #write({ db }: Quorumlite): Promise<State> {
    for (let count = this.#random.pick([1, 1, 3, 12]); count > 0; count--) {
      // The first row is so large that most rounds write increments.
      const { position } = await db.execute(`create table if not exists t (n, filler);
        insert into t select ${this.#writes++}, randomblob(iif(count(*), 3000, 300000)) from t`)
      const rows = (await db.query(ROWS))[0]!['rows'] as string
      const timelineId = Buffer.from(position.timelineId).toString('hex')
      this.#states.push({ index: position.index, timelineId, rows })
    }
    return this.#states.at(-1)!
  }

  async #restore(options: RestoreOptions): Promise<unknown> {
    try {
      using past = await (await openArchive(this.#url, this.#store)).open('main', options)
      return past.query(ROWS)[0]!['rows']
    } catch (error) {
      if (error instanceof QuorumliteError && error.code !== 'INTERNAL') return error
      throw error
    }
  }

  /** Old objects are as likely as those that the latest state needs. */
  #pickObject(): string | undefined {
    const kind = this.#random.pick([/\/0009\//, /\/0000\//, /\.seg$/, /\.json\.gz$/, /\.idle$/])
    const keys = this.#s3.created.filter((key) => kind.test(key) && this.#s3.objects.has(key))
    if (keys.length === 0) return undefined
    const key = this.#random.next() < 0.5 ? keys.at(-1)! : this.#random.pick(keys)
    this.log.push(key.slice(60))
    this.#safe = undefined
    return key
  }
}

test.each(seeds(ROUNDS))('no failure makes a restore give another state, seed %i', async (seed) => {
  const world = new World(seed)
  await world.serve()
  try {
    await world.job()
    for (let i = 0; i < STEPS; i++) await world.step()
  } catch (error) {
    console.log(`the steps of seed ${seed}: ${world.log.join(', ')}`)
    throw error
  }
})
