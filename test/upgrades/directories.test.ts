// Opens the data directories that make-directory.mjs has recorded with each release.

import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { brotliDecompressSync } from 'node:zlib'
import type { DatabaseInfo, WriteHandle } from '@quorumlite/client'
import { verifyDirectory } from '@quorumlite/node'
import { CLUSTER_VERSION } from '@quorumlite/wire'
import { open } from 'quorumlite'
import { expect, test } from 'vitest'
import { read } from '../architecture/sources.ts'
import { Scratch } from '../support/node-directory.ts'

interface RecordedDirectory {
  readonly databases: DatabaseInfo[]
  readonly writes: WriteHandle[]
  /** By path: compressed with Brotli, in lines of base64. */
  readonly files: Record<string, string[]>
}

const VERSIONS = Array.from({ length: CLUSTER_VERSION }, (_, i) => i + 1)

test.each(VERSIONS)(
  'a directory of cluster version %i has all its data and sessions',
  async (version) => {
    const text = read(`test/upgrades/directories/cluster-version-${version}.json`)
    const { databases, writes, files } = JSON.parse(text) as RecordedDirectory
    await using scratch = await Scratch.create('upgrades')
    for (const [name, lines] of Object.entries(files)) {
      const path = join(scratch.path, name)
      mkdirSync(dirname(path), { recursive: true })
      writeFileSync(path, brotliDecompressSync(Buffer.from(lines.join(''), 'base64')), {
        mode: 0o600,
      })
    }
    expect((await verifyDirectory(scratch.path)).findings).toEqual([])

    await using opened = await open({
      dataDir: scratch.path,
      threads: 'inline',
      limits: { clusterVersionMax: version },
      client: { timeoutMs: 120_000 },
    })
    const { client, node } = opened
    expect(await client.databases()).toMatchObject(databases)
    expect((await client.status(node.nodeId)).clusterVersion.current).toBe(version)
    expect(await client.database('copy').query('select text from notes')).toEqual([
      { text: 'in the checkpoint' },
      { text: 'in the log' },
    ])
    expect(await Promise.all(writes.map((write) => client.outcomeOf(write)))).toMatchObject([
      { kind: 'executed', results: [{ lastInsertRowid: 1 }] },
      { kind: 'executed', results: [{ lastInsertRowid: 2 }] },
    ])
    expect(await opened.cluster.access.tokens()).toMatchObject(
      version > 1 ? [{ principal: 'shop' }] : [],
    )
    await client.execute('delete from filler')
    expect(await client.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }])
  },
)
