import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { rolldown } from 'rolldown'
import { listLibraries } from './list-libraries.mjs'

export const PACKAGES = join(import.meta.dirname, '../../packages')

/** The export condition that loads a package's unbundled modules from `dist/` instead of `lib/`. */
export const MODULES_CONDITION = '@quorumlite/modules'

/**
 * Replaces `directory` with a bundle for Node. It is not minified, so that stack traces stay
 * readable. Warnings are errors.
 */
export async function writeBundle(
  directory,
  { plugins = [], sourcemap = false, comments = false, minify = 'dce-only', output, ...options },
) {
  const bundle = await rolldown({
    ...options,
    cwd: join(PACKAGES, '..'),
    platform: 'node',
    plugins: [...plugins, escapeNonAscii(), listLibraries()],
    checks: { pluginTimings: false },
    onLog: (level, log, handle) => handle(level === 'warn' ? 'error' : level, log),
  })
  // An interrupted build must not leave a partial bundle.
  const partial = `${directory}.partial`
  // File names are not hashed, because turbo leaves stale files when it restores from its cache.
  await bundle.write({
    dir: partial,
    chunkFileNames: 'shared-[name].js',
    cleanDir: true,
    comments,
    minify,
    sourcemap,
    ...output,
  })
  await bundle.close()
  rmSync(directory, { recursive: true, force: true })
  renameSync(partial, directory)
}

/**
 * A plugin that escapes non-ASCII characters. A single such character can make V8 store the entire
 * source with two bytes per character.
 */
function escapeNonAscii() {
  const escape = (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`
  return {
    name: 'escape-non-ascii',
    generateBundle(_, files) {
      for (const file of Object.values(files))
        if (file.type === 'chunk') file.code = file.code.replaceAll(/[\u0080-\uffff]/g, escape)
    },
  }
}
