// Builds the console's static files. Type checking is done separately, by `npm run types`.

import { readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { rolldown } from 'rolldown'
import { listLibraries } from './list-libraries.mjs'
import { MODULES_CONDITION, PACKAGES } from './write-bundle.mjs'

const sources = join(PACKAGES, 'extensions/console/src')
const installed = (module) => fileURLToPath(import.meta.resolve(module))

const ownFiles = ['index.html', 'icon.svg', 'chevron.svg'].map((name) => join(sources, name))
const fonts = [
  installed('@fontsource-variable/inter/files/inter-latin-wght-normal.woff2'),
  installed('@fontsource-variable/jetbrains-mono/files/jetbrains-mono-latin-wght-normal.woff2'),
]
const styles = [
  installed('uplot/dist/uPlot.min.css'),
  ...readdirSync(join(sources, 'styles'))
    .toSorted()
    .map((name) => join(sources, 'styles', name)),
]

const copyFiles = {
  name: 'copy-files',
  generateBundle() {
    const emit = (fileName, source) => this.emitFile({ type: 'asset', fileName, source })
    for (const path of [...ownFiles, ...fonts]) emit(basename(path), readFileSync(path))
    emit('console.css', styles.map((path) => readFileSync(path, 'utf8')).join('\n'))
  },
}

const bundle = await rolldown({
  input: { console: join(sources, 'main.tsx') },
  cwd: join(PACKAGES, '..'),
  platform: 'browser',
  // The `lib` directories of our own packages are built at the same time as this bundle.
  resolve: { conditionNames: [MODULES_CONDITION, 'browser', 'import', 'default'] },
  tsconfig: join(PACKAGES, 'extensions/console/tsconfig.json'),
  plugins: [copyFiles, listLibraries(fonts)],
  checks: { pluginTimings: false },
  onLog: (level, log, handle) => handle(level === 'warn' ? 'error' : level, log),
})
// An interrupted build must not leave a partial bundle.
const directory = join(PACKAGES, 'extensions/console/bundle')
await bundle.write({ dir: `${directory}.partial`, cleanDir: true, comments: false, minify: true })
await bundle.close()
rmSync(directory, { recursive: true, force: true })
renameSync(`${directory}.partial`, directory)
