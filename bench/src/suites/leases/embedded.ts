// The measurements that run in a service with a cluster of one node. Each has a process of its own.

import { fileURLToPath } from 'node:url'
import { makeDirectory, removeDirectory } from '../../leftovers.ts'
import { runForked } from '../../load/load.ts'
import { openNative } from '../../peers/native-sqlite.ts'
import type { Result, SuiteOptions } from '../../suite.ts'

export interface EmbeddedSettings extends Pick<
  SuiteOptions,
  'seconds' | 'warmUpSeconds' | 'repeats'
> {
  readonly directory: string
  /** The measurements that `--only` selects. */
  readonly names: readonly string[]
}

export async function measureOrms(options: SuiteOptions): Promise<Result[]> {
  const names = ['Kysely', 'Drizzle']
    .flatMap((orm) => [`orm: ${orm}, point read`, `orm: ${orm}, join`])
    .filter(options.selects)
  // better-sqlite3 is installed here, where the progress can be shown.
  if (names.length > 0) (await openNative(options.progress)).close()
  return await runEmbedded('orms-process.js', names, options)
}

export function measureTenants(options: SuiteOptions): Promise<Result[]> {
  const names = ['tenants: reads', 'tenants: writes', 'tenants: memory'].filter(options.selects)
  return runEmbedded('tenants-process.js', names, options)
}

async function runEmbedded(
  file: string,
  names: readonly string[],
  { seconds, warmUpSeconds, repeats, progress }: SuiteOptions,
): Promise<Result[]> {
  if (names.length === 0) return []
  progress(names.join('; '))
  const directory = makeDirectory('bench')
  const settings: EmbeddedSettings = { directory, names, seconds, warmUpSeconds, repeats }
  const results = await runForked<Result[]>(fileURLToPath(new URL(file, import.meta.url)), settings)
  removeDirectory(directory)
  return results
}
