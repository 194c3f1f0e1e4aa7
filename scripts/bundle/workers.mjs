// The `bundle` task for packages with worker threads. The arguments are the workers' compiled entry
// points. A bundle loads five times as fast as the hundreds of modules that it replaces.

import { readFileSync } from 'node:fs'
import { basename, relative, resolve, sep } from 'node:path'
import { MODULES_CONDITION, PACKAGES, writeBundle } from './write-bundle.mjs'

const COMPILED = /packages[\\/]core[\\/]\w+[\\/]dist[\\/]/
/** `npm run coverage` needs source maps. Generating them does not change the bundles. */
const needsMaps = Boolean(process.env.QL_COVERAGE)

for (const entry of process.argv.slice(2)) {
  // A module that is not named as an entry point is imported by one.
  const directory = basename(entry, '-entry.js').replace(/\.js$/, '-code')
  await writeBundle(resolve('bundle', directory), {
    input: resolve(entry),
    resolve: { conditionNames: [MODULES_CONDITION, 'node', 'import', 'default'] },
    // Native addons cannot be bundled, so the worker's package must also declare the dependency.
    external: ['classic-level'],
    plugins: [importStatically(), keepLocations(), needsMaps && readSourceMaps()],
    sourcemap: needsMaps && 'hidden',
  })
}

/**
 * A plugin that turns dynamic imports into static ones, so that each worker is a single file.
 * Next.js deploys a file referenced by URL, but not that file's imports. The bundler's built-in
 * option would wrap most modules in lazy initializers.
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
        const imports = modules.map((module, i) => `\nimport * as imported${i} from ${module}`)
        // Line numbers are unchanged, so the source map is still valid.
        return { code: rest + imports.join(''), map: null }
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
        return { code: code.replaceAll('import.meta.url', url), map: null }
      },
    },
  }
}

/** A plugin that maps a bundle back to the TypeScript sources instead of the compiled files. */
function readSourceMaps() {
  return {
    name: 'read-source-maps',
    load: {
      filter: { id: COMPILED },
      handler: (id) => ({ code: readFileSync(id, 'utf8'), map: readFileSync(`${id}.map`, 'utf8') }),
    },
  }
}

/** The package of a compiled file, and its path below `dist`. */
function locate(path) {
  const [, directory, , ...rest] = relative(PACKAGES, path).split(sep)
  return { name: `@quorumlite/${directory}`, file: rest.join('/') }
}
