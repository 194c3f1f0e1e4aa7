// Archivers of the previous release and of this one alternate at one URL, as in a rolling upgrade.
//
// @module-tag posix

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as current from '@quorumlite/archive'
import { open } from 'quorumlite'
import { expect, test } from 'vitest'
import { listHistories } from '../../packages/extensions/archive/src/objects/histories.ts'
import { packTimeline } from '../../packages/extensions/archive/src/packing.ts'
import { openStore } from '../../packages/extensions/archive/src/open-store.ts'
import { sample, type Sample, sha256Of, TABLE } from '../integration/archive/archived-cluster.ts'
import { directoryForTest } from '../support/directories.ts'
import { scrubbed } from '../support/scrubbed-file.ts'
import { buildPreviousRelease, fileOf } from './previous-release.ts'

const release = buildPreviousRelease()

test.runIf(release)(
  'each release continues the archive of the other, and no state is lost',
  async () => {
    const previous = (await import(
      fileOf(release!, '@quorumlite/archive', 'src/index.ts')
    )) as typeof current
    const directory = directoryForTest()
    const [url, path] = [join(directory, 'archive'), join(directory, 'restored')]
    await using node = await open({ dataDir: join(directory, 'node'), bootstrap: true })
    const samples: Sample[] = []
    const archiveWith = async (build: typeof current): Promise<void> => {
      const stop = new AbortController()
      let status: current.ArchiverStatus | undefined
      const onStatus = (latest: current.ArchiverStatus): void => void (status = latest)
      const running = build.runArchiver(node.client, {
        url,
        everyMs: 10,
        ltxEveryMs: 20,
        onStatus,
        signal: stop.signal,
      })
      await expect.poll(() => status?.state).toBe('following')
      for (let i = 0; i < 8; i++) {
        await node.db.batch([TABLE, 'insert into t (v) values (randomblob(3000))'])
        const { position } = samples[samples.push(await sample(node.client, 'main')) - 1]!
        await expect.poll(() => status?.range?.to.index).toBeGreaterThanOrEqual(position.index)
      }
      stop.abort()
      await running
      expect(status).toMatchObject({ failures: 0, gaps: 0 })
    }
    const restore = async (build: typeof current, { position }: Sample): Promise<string> => {
      await (
        await build.openArchive(url)
      ).restoreFile('main', path, { at: position, replace: true })
      return sha256Of(scrubbed(readFileSync(path)))
    }
    for (const build of [previous, current, previous, current]) {
      await archiveWith(build)
      const [layout] = await listHistories(openStore(url, {}, new AbortController().signal))
      await packTimeline(layout!, { looseMs: 0, objectsMin: 2, filesMin: 2 })
      expect(await layout!.objects.listPacks(layout!.logPrefix)).not.toEqual([])
      await (await previous.openArchive(url)).prune({ keepMs: 3_600_000 })
      expect(await restore(previous, samples.at(-1)!)).toBe(samples.at(-1)!.sha256)
    }
    const archive = await current.openArchive(url)
    await archive.verify()
    const { ranges } = (await archive.list())[0]!
    expect(ranges).toHaveLength(1)
    expect(ranges[0]!.from.index).toBeLessThan(samples[0]!.position.index)
    for (const each of samples) {
      expect(await restore(current, each)).toBe(each.sha256)
      expect(await restore(previous, each)).toBe(each.sha256)
    }
  },
)
