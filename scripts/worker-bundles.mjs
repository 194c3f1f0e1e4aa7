// Bundles the entry points of worker threads. packages/runtime/src/worker-entry.ts chooses between them and the compiled files.

import { statSync } from 'node:fs'
import { isAbsolute, join, relative, sep } from 'node:path'
import { PACKAGES, writeBundle } from './write-bundle.mjs'

/** Writes the folder `bundle` of a package. `entries` are relative to its `dist`. */
export async function bundleWorkers(name, entries) {
  const folder = join(PACKAGES, name, 'bundle')
  await writeBundle(folder, {
    input: entries.map((entry) => join(PACKAGES, name, 'dist', entry)),
    plugins: [keepLocations(), listInputs(folder)],
  })
}

/** A plugin that leaves vendored libraries, WebAssembly files and other workers in the packages that they belong to. */
function keepLocations() {
  return {
    name: 'keep-locations',
    resolveId: {
      filter: { id: /\/vendor\/[\w-]+\.js$/ },
      handler(id, importer) {
        const { name, file } = locate(join(importer, '..', id))
        return { id: `${name}/${file.replace(/\.js$/, '')}`, external: true }
      },
    },
    transform: {
      filter: { id: /[\\/]dist[\\/]/, code: 'import.meta.url' },
      handler(code, id) {
        const { name, file } = locate(id)
        const url = `new URL('${file}', import.meta.resolve('${name}')).href`
        return code.replaceAll('import.meta.url', url)
      },
    },
  }
}

/** The package of a compiled file, and its path below `dist`. */
function locate(path) {
  const [folder, , ...rest] = relative(PACKAGES, path).split(sep)
  return { name: `@quorumlite/${folder}`, file: rest.join('/') }
}

/** A plugin that records when each input was modified, so that an outdated bundle can be recognised. */
function listInputs(folder) {
  const inputs = {}
  return {
    name: 'list-inputs',
    load(id) {
      if (isAbsolute(id)) inputs[relative(folder, id)] = statSync(id).mtimeMs
    },
    generateBundle() {
      this.emitFile({ type: 'asset', fileName: 'inputs.json', source: JSON.stringify(inputs) })
    },
  }
}
