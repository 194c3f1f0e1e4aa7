// Bundles the entry points of worker threads. packages/runtime/src/worker-entry.ts chooses between them and the compiled files.

import { statSync } from 'node:fs'
import { basename, isAbsolute, join, relative, sep } from 'node:path'
import { PACKAGES, writeBundle } from './write-bundle.mjs'

const COMPILED = /packages[\\/]\w+[\\/]dist[\\/]/

/** Writes a folder below `bundle` of a package. `entry` is relative to its `dist`. */
export async function bundleWorker(name, entry) {
  const folder = join(PACKAGES, name, 'bundle', basename(entry, '-entry.js'))
  await writeBundle(folder, {
    input: join(PACKAGES, name, 'dist', entry),
    plugins: [importStatically(), keepLocations(), listInputs(folder)],
  })
}

/**
 * A plugin that makes dynamic imports static, so that a worker is one file: Next.js deploys the file that a URL names, but not its
 * imports. The bundler's own option for this would wrap most modules in functions that initialise them lazily.
 */
function importStatically() {
  return {
    name: 'import-statically',
    transform: {
      filter: { id: COMPILED, code: 'await import(' },
      handler(code) {
        const modules = []
        const rest = code.replaceAll(
          /await import\((['"][^'"]+['"])\)/g,
          (_, module) => `imported${modules.push(module) - 1}`,
        )
        return (
          rest + modules.map((module, i) => `\nimport * as imported${i} from ${module}`).join('')
        )
      },
    },
  }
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
      filter: { id: COMPILED, code: 'import.meta.url' },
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
