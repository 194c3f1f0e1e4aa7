// Reads the data directories that record-release.mjs has recorded.

import { mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { brotliDecompressSync } from 'node:zlib'
import type { WriteHandle } from '@quorumlite/client'
import { read } from '../architecture/sources.ts'

export interface Recording {
  readonly clusterId: string
  readonly clusterVersion: number
  readonly members: { nodeId: number; peerId: string; storageId: string }[]
  /** The number of each node's directory. */
  readonly roles: { leader: number; follower: number; lagging: number }
  readonly databases: { id: number; name: string; checksum: string; pagesMax: number }[]
  /** The writes of `NOTES`, whose results were never acknowledged. */
  readonly writes: WriteHandle[]
  /** A cursor of the change feed from before all notes, from release 0.3 on. */
  readonly cursor?: string
  /** A token of the principal `shop`, from release 0.2 on. */
  readonly token?: string
  /** A token that may only read the column `notes.text`, from release 0.8 on. */
  readonly columnToken?: string
}

export const NOTES = ['in every checkpoint', 'in the log', 'acknowledged last']

const RELEASED = Array.from(read('CHANGELOG.md').matchAll(/^## (\d+\.\d+)\./gm), (it) => it[1]!)
const RECORDED = readdirSync(join(import.meta.dirname, 'directories')).map(
  (name) => name.split('-')[0]!,
)

/** All releases without their patch numbers, the oldest first. The last one may be in preparation. */
export const RELEASES: string[] = [...new Set([...RELEASED.toReversed(), ...RECORDED])]

export function pathOf(release: string, scenario: string): string {
  return join(import.meta.dirname, `directories/${release}-${scenario}.br`)
}

/** Writes `cluster.secret` and the directories `node-0`, `node-1` and so on into `root`. */
export function unpack(release: string, scenario: string, root: string): Recording {
  const all = brotliDecompressSync(readFileSync(pathOf(release, scenario)))
  let offset = all.indexOf('\n') + 1
  const { files, ...recording } = JSON.parse(all.toString('utf8', 0, offset)) as Recording & {
    files: { name: string; size: number; stored: number }[]
  }
  for (const { name, size, stored } of files) {
    const path = join(root, name)
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
    writeFileSync(path, all.subarray(offset, (offset += stored)), { mode: 0o600 })
    truncateSync(path, size)
  }
  return recording
}
