import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import * as archives from '@quorumlite/archive'
import type {
  Archive,
  ArchiverOptions,
  ArchiverStatus,
  RestoreFileOptions,
} from '@quorumlite/archive'
import type { Client } from '@quorumlite/client'
import { systemClock } from '@quorumlite/runtime'
import type { LogPosition } from '@quorumlite/wire'
import { loadLz4 } from '../../../packages/extensions/archive/src/ltx/libraries.ts'
import { LtxChecksums } from '../../../packages/extensions/archive/src/ltx/ltx-format.ts'
import { hashPage } from '../../../packages/extensions/archive/src/ltx/page-hash.ts'
import { directoryForTest } from '../../support/directories.ts'
import { FakeS3 } from '../../support/fake-s3.ts'
import { InlineCluster, type InlineClusterOptions } from '../../support/inline-cluster.ts'
import { SEED } from '../../support/seed.ts'

// Loading libraries takes real time, in which a virtual clock would run far ahead.
await Promise.all([loadLz4(), LtxChecksums.create(), hashPage(1, new Uint8Array(1))])

export const TABLE = 'create table if not exists t (id integer primary key, v)'

/** A database as a replica has exported it. */
export interface Sample {
  readonly name: string
  readonly position: LogPosition
  readonly sha256: string
}

export interface RunningArchiver {
  readonly status: ArchiverStatus
  /** Resolves when it has ended. */
  stop(): Promise<void>
}

/** A cluster and a store in virtual time. */
export class ArchivedCluster {
  readonly cluster: InlineCluster
  readonly client: Client
  readonly s3: FakeS3
  /** Deleted after the test. */
  readonly directory: string = directoryForTest()

  static async start(options: Partial<InlineClusterOptions> = {}): Promise<ArchivedCluster> {
    const cluster = await InlineCluster.start({ seed: SEED, nodes: 1, ...options })
    return new ArchivedCluster(cluster, await cluster.connect())
  }

  private constructor(cluster: InlineCluster, client: Client) {
    this.cluster = cluster
    this.client = client
    this.s3 = new FakeS3(cluster.clock)
    this.s3.latencyMs = () => 5
  }

  async startArchiver(options: Partial<ArchiverOptions> = {}): Promise<RunningArchiver> {
    const { cluster, s3 } = this
    const client = await cluster.connect()
    const controller = new AbortController()
    let status!: ArchiverStatus
    const ended = archives.runArchiver(client, {
      url: s3.url,
      ...s3.options,
      clock: cluster.clock,
      ltxEveryMs: 5_000,
      signal: controller.signal,
      ...options,
      onStatus: (latest) => {
        status = latest
        options.onStatus?.(latest)
      },
    })
    return {
      get status() {
        return status
      },
      async stop() {
        controller.abort()
        await cluster.run(ended.finally(() => client.close()))
      },
    }
  }

  /** Starts an archiver, and waits for its first round. */
  async follow(options: Partial<ArchiverOptions> = {}): Promise<RunningArchiver> {
    const archiver = await this.startArchiver(options)
    await this.cluster.until(() => archiver.status.state === 'following', 'first round')
    return archiver
  }

  backup(options: archives.BackupOptions = {}): Promise<archives.BackupResult> {
    const { cluster, client, s3 } = this
    return cluster.run(
      archives.backup(client, s3.url, { ...s3.options, clock: cluster.clock, ...options }),
    )
  }

  /** Writes, and returns the state after that. */
  async write(name: string, sql = 'insert into t (v) values (randomblob(3000))'): Promise<Sample> {
    await this.cluster.run(this.client.database(name).batch([TABLE, sql]))
    return this.cluster.run(sample(this.client, name))
  }

  async wait(ms: number): Promise<void> {
    await this.cluster.run(
      new Promise<void>((resolve) => this.cluster.clock.setTimer(ms, resolve)),
      ms + 1,
    )
  }

  /** Reads in real time. Its wall clock is that of the cluster. */
  open(s3: FakeS3 = this.s3.copy(), keys?: archives.ArchiveKeys): Promise<Archive> {
    const clock = { ...systemClock, wallMs: () => this.cluster.clock.wallMs() }
    return archives.openArchive(s3.url, { ...s3.options, clock, keys })
  }

  async restore(
    archive: Archive,
    name: string,
    options: RestoreFileOptions = {},
  ): Promise<archives.RestoredDatabase & { readonly sha256: string }> {
    const path = join(this.directory, 'restored')
    const restored = await archive.restoreFile(name, path, { replace: true, ...options })
    return { ...restored, sha256: sha256Of(readFileSync(path)) }
  }
}

export async function sample(client: Client, name: string): Promise<Sample> {
  await using stream = client.database(name).export()
  const { position } = await stream.head()
  return { name, position, sha256: sha256Of(await buffer(stream)) }
}

export function sha256Of(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex')
}
