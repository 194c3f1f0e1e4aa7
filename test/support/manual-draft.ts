// Puts a draft into the log entry by entry, so that a test decides what happens in between.

import assert from 'node:assert/strict'
import type { Client } from '@quorumlite/client'
import {
  checksumFromHex,
  encodeEntryPayload,
  type EntryBody,
  type LogPosition,
} from '@quorumlite/wire'
import type { InlineCluster } from './inline-cluster.ts'

const NO_BYTES = new Uint8Array(0)
const NO_REQUEST = { request: { session: 0, sequenceNumber: 0, lowWatermark: 0 }, result: NO_BYTES }

/**
 * The draft receives the commits of an ordinary copy of its target, so that copy is the model of what
 * the target must contain after the adoption. No other write may be running during a call.
 */
export class ManualDraft {
  /** The name of the copy. */
  readonly model: string
  readonly #cluster: InlineCluster
  readonly #client: Client
  readonly #target: string
  readonly #id: number

  static async begin(cluster: InlineCluster, client: Client, name: string): Promise<ManualDraft> {
    const { databases } = leaderOf(cluster).state
    const model = `model-${databases.nextId}`
    await cluster.run(client.copyDatabase(name, model))
    const { id: target, sequence: baseSequence } = databases.find(name)!
    const draft = new ManualDraft(cluster, client, name, model, databases.nextId)
    const value = { target, baseSequence, page1: NO_BYTES, checksum: NO_BYTES }
    await draft.#append({ kind: 'beginDraft', value })
    return draft
  }

  private constructor(
    cluster: InlineCluster,
    client: Client,
    target: string,
    model: string,
    id: number,
  ) {
    this.#cluster = cluster
    this.#client = client
    this.#target = target
    this.model = model
    this.#id = id
  }

  /** Runs a statement on the model, and repeats its commit in the draft. */
  async write(sql: string): Promise<void> {
    const [cluster, client, database] = [this.#cluster, this.#client, this.model]
    const { state, reads, raft } = leaderOf(cluster)
    const after = reads.positionAt(state.appliedIndex)
    await cluster.run(client.database(database).execute(sql))
    const { sequence } = state.databases.getDraft(this.#id)!
    if (state.databases.find(database)!.sequence === sequence) return
    const readCommit = async (): Promise<Uint8Array> => {
      await using stream = client.commits({ database, after })
      for await (const event of stream) if (event.kind === 'commit') return event.data
      return assert.fail('the stream has ended')
    }
    const pages = await cluster.run(readCommit())
    const whole = { ...NO_REQUEST, count: 0, fragments: 0, commitId: 0, term: raft.term }
    const value = { ...whole, database: this.#id, baseSequence: sequence, pages }
    await this.#append({ kind: 'commit', value })
  }

  async adopt(): Promise<LogPosition> {
    const { databases } = leaderOf(this.#cluster).state
    const [target, { checksum }] = [databases.find(this.#target)!, databases.find(this.model)!]
    const content = { baseSequence: target.sequence, checksum: checksumFromHex(checksum) }
    const value = { ...NO_REQUEST, ...content, draft: this.#id }
    const position = await this.#append({ kind: 'adoptDraft', value })
    assert.equal(target.checksum, checksum)
    return position
  }

  drop(): Promise<LogPosition> {
    return this.#append({ kind: 'dropDraft', value: { draft: this.#id } })
  }

  async #append(body: EntryBody): Promise<LogPosition> {
    const cluster = this.#cluster
    const replica = leaderOf(cluster)
    const timeMs = Math.floor(cluster.clock.wallMs())
    const index = replica.raft.propose(encodeEntryPayload({ logClockMs: 0, timeMs, body }))
    replica.wake()
    await cluster.until(() => replica.published.index >= index, body.kind)
    return replica.reads.positionAt(index)
  }
}

function leaderOf(cluster: InlineCluster): ReturnType<InlineCluster['node']>['server']['replica'] {
  return cluster.node(cluster.leader()!).server.replica
}
