import { readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { rolldown } from 'rolldown'

export const PACKAGES = join(import.meta.dirname, '../packages')

/** Replaces `folder` with a bundle for Node. It is not minified, so that stack traces stay readable. Warnings are errors. */
export async function writeBundle(folder, { plugins = [], ...options }) {
  const bundle = await rolldown({
    ...options,
    cwd: join(PACKAGES, '..'),
    platform: 'node',
    plugins: [...plugins, listLicenses()],
    checks: { pluginTimings: false },
    onLog: (level, log, handle) => handle(level === 'warn' ? 'error' : level, log),
  })
  // An interrupted build must not leave a part of a bundle.
  const partial = `${folder}.partial`
  await bundle.write({ dir: partial, cleanDir: true, comments: false })
  await bundle.close()
  rmSync(folder, { recursive: true, force: true })
  renameSync(partial, folder)
}

/** A plugin that writes name, version and licence of each library in the bundle to a file. */
function listLicenses() {
  return {
    name: 'list-licenses',
    generateBundle() {
      const libraries = [...this.getModuleIds()].flatMap(
        (id) => /^.*node_modules[\\/](@[^\\/]+[\\/])?[^\\/]+/.exec(id)?.[0] ?? [],
      )
      const notices = new Set([...new Set(libraries)].map(licenseNotice))
      const source = [...notices].toSorted((a, b) => a.localeCompare(b, 'en')).join('\n\n')
      this.emitFile({ type: 'asset', fileName: 'LICENSES.txt', source })
    },
  }
}

function licenseNotice(folder) {
  const read = (file) => readFileSync(join(folder, file), 'utf8').trim()
  const { name, version, license } = JSON.parse(read('package.json'))
  const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file))
  return [`== ${name} ${version} (${license})`, ...files.map(read)].join('\n\n')
}
