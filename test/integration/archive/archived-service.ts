// A service with real threads and directories, whose node has the `archive` option.

import * as fs from 'node:fs'
import { join } from 'node:path'
import { generateSecret, type NodeEvent, open, type OpenOptions, type Quorumlite } from 'quorumlite'
import { openArchive } from 'quorumlite/archive'
import { expect } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { FakeS3 } from '../../support/fake-s3.ts'
import { serveS3 } from '../../support/serve-s3.ts'

export type ArchiveOptions = NonNullable<OpenOptions['archive']>

export const secret: string = generateSecret()
/** A busy machine must not make a stop report an incomplete archive. */
const PATIENT = { closeTimeoutMs: 120_000 }

export class Service {
  readonly directory: string = directoryForTest()
  readonly dataDir: string = join(this.directory, 'node')
  readonly events: NodeEvent[] = []
  archive: ArchiveOptions = { url: join(this.directory, 'archive'), ...PATIENT }

  start(
    archive: Partial<ArchiveOptions> = {},
    more: Partial<OpenOptions> = {},
  ): Promise<Quorumlite> {
    return open({
      dataDir: this.dataDir,
      secret,
      bootstrap: !more.peers,
      client: { timeoutMs: 120_000, waitForMajority: true },
      archive: { ...this.archive, ...archive },
      onEvent: (event) => this.events.push(event),
      ...more,
    })
  }

  async useS3(): Promise<FakeS3> {
    const s3 = new FakeS3()
    this.archive = { url: await serveS3(s3.fetch), credentials: s3.options.credentials, ...PATIENT }
    return s3
  }

  /** As a cron job does. */
  async runJob(value: number, archive: Partial<ArchiveOptions> = {}): Promise<void> {
    const ql = await this.start(archive)
    await insert(ql, value)
    expect(await ql.close()).toEqual({})
  }

  loseDisk(): void {
    fs.rmSync(this.dataDir, { recursive: true })
  }

  async restored(timeline?: string): Promise<unknown[]> {
    const { url, credentials } = this.archive
    using past = await (await openArchive(url, { credentials })).open('main', { timeline })
    return past.query('select a from t order by a').map(({ a }) => a)
  }
}

export async function insert({ db }: Quorumlite, value: number): Promise<void> {
  await db.execute(`create table if not exists t (a); insert into t values (${value})`)
}

export async function valuesOf({ db }: Quorumlite): Promise<unknown[]> {
  return (await db.query('select a from t order by a')).map(({ a }) => a)
}

export const problemsOf = async ({ cluster }: Quorumlite): Promise<string> =>
  (await cluster.status()).problems.join('\n')
