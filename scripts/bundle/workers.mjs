// The task `bundle` of the packages with worker threads. Its arguments are their compiled entry
// points. A bundle loads in a fifth of the time of its some hundred modules.

import { basename, relative, resolve, sep } from 'node:path'
import { PACKAGES, writeBundle } from './write-bundle.mjs'

const COMPILED = /packages[\\/]\w+[\\/]dist[\\/]/

for (const entry of process.argv.slice(2)) {
  await writeBundle(resolve('bundle', basename(entry, '-entry.js')), {
    input: resolve(entry),
    // A native addon cannot be bundled, so the package of the worker depends on it, too.
    external: ['classic-level', /^@quorumlite\/transport\/vendor\//],
    plugins: [importStatically(), keepLocations()],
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

/** A plugin that leaves WebAssembly files and other workers in the packages that they belong to. */
function keepLocations() {
  return {
    name: 'keep-locations',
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
