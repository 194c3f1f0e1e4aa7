import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { rolldown } from 'rolldown'
import { listLibraries } from './list-libraries.mjs'

export const PACKAGES = join(import.meta.dirname, '../../packages')

/** Replaces `folder` with a bundle for Node. It is not minified, so that stack traces stay readable. Warnings are errors. */
export async function writeBundle(folder, { plugins = [], sourcemap = false, ...options }) {
  const bundle = await rolldown({
    ...options,
    cwd: join(PACKAGES, '..'),
    platform: 'node',
    plugins: [...plugins, listLibraries()],
    checks: { pluginTimings: false },
    onLog: (level, log, handle) => handle(level === 'warn' ? 'error' : level, log),
  })
  // An interrupted build must not leave a part of a bundle.
  const partial = `${folder}.partial`
  // Names have no hash, because turbo deletes no files when it restores others from its cache.
  await bundle.write({
    dir: partial,
    chunkFileNames: 'shared-[name].js',
    cleanDir: true,
    comments: false,
    sourcemap,
  })
  await bundle.close()
  rmSync(folder, { recursive: true, force: true })
  renameSync(partial, folder)
}
