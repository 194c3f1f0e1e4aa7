// The `bundle` task for quorumlite. Each package that a service loads on startup is bundled into a
// few files in `lib/`, because every module costs Node more than a millisecond and about 100 KiB.
// Packages are bundled separately, so no class is duplicated.

import { readFileSync } from 'node:fs'
import { basename, dirname, join, relative, resolve, sep } from 'node:path'
import { globSync } from 'tinyglobby'
import { PACKAGES, MODULES_CONDITION, writeBundle } from './write-bundle.mjs'

/** Worker thread entry points that are bundled into `lib/` along with the package's exports. */
const THREADS = {
  quorumlite: {
    'service-thread-entry': './dist/process/service-thread-entry.js',
  },
}

const INLINED = new Set([
  // These extensions are bundled into `quorumlite`, which always loads them. They export no classes.
  '@quorumlite/locks',
  '@quorumlite/migrations',
  // These libraries consist of many files, or are mostly unused.
  'birpc',
  'fastest-levenshtein',
  'long',
  'protobufjs/minimal.js',
  'valibot',
])

for (const manifest of globSync('{quorumlite,core/*,extensions/*}/package.json', {
  cwd: PACKAGES,
  absolute: true,
})) {
  const { name, exports } = JSON.parse(readFileSync(manifest, 'utf8'))
  const directory = dirname(manifest)
  const entries = Object.values(exports)
    .filter((entry) => entry[MODULES_CONDITION])
    .map((entry) => [basename(entry.default, '.js'), entry[MODULES_CONDITION]])
  if (entries.length === 0) continue
  const all = [...entries, ...Object.entries(THREADS[name] ?? {})]
  await writeBundle(join(directory, 'lib'), {
    input: Object.fromEntries(all.map(([entry, file]) => [entry, resolve(directory, file)])),
    // The second pattern matches the import that installed-files.ts uses to stop users' bundlers.
    external: (id) =>
      (!INLINED.has(id) && !/^\.|^\/|^[a-z]:\\/i.test(id)) || id.includes('cannot be bundled'),
    makeAbsoluteExternalsRelative: false,
    minify: false,
    plugins: [keepLocations(directory)],
    comments: { annotation: true, jsdoc: false, legal: false },
  })
}

/** A plugin that rewrites each `new URL('path', import.meta.url)` to be relative to `lib/`. */
function keepLocations(directory) {
  const locations = new Set()
  return {
    name: 'keep-locations',
    transform: {
      filter: { code: 'import.meta.url' },
      handler: (code, id) =>
        code.replaceAll(/(?<=new URL\(')[^']+(?=', import\.meta\.url\))/g, (path) => {
          const moved = relative(join(directory, 'lib'), resolve(dirname(id), path)).replaceAll(
            sep,
            '/',
          )
          const location = moved.startsWith('.') ? moved : `./${moved}`
          locations.add(location)
          return location
        }),
    },
    // Next.js and Nuxt deploy only the files that `lib` names, and tree shaking removes the code
    // with which one worker starts another.
    renderChunk(code, { name }) {
      if (name !== 'index' || locations.size === 0) return null
      const urls = [...locations]
        .toSorted((a, b) => a.localeCompare(b))
        .map((it, i) => `\tconst file${i} = new URL('${it}', import.meta.url)\n`)
      return `${code}\nfunction nameDeployedFiles() {\n${urls.join('')}}\n`
    },
  }
}
