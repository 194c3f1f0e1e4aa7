// `npm run build`: runs the tasks of turbo.json, and prints nothing but errors. turbo has no option
// for that, and its summary would precede the output of the demo and the JSON of the benchmarks.

import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

const turbo = fileURLToPath(import.meta.resolve('turbo/bin/turbo'))
// Without `--skip-infer`, turbo takes a root without `packageManager` for a single package.
const { status, stdout, stderr } = spawnSync(
  process.execPath,
  [
    turbo,
    '--skip-infer',
    'run',
    'build',
    'bundle',
    '--output-logs=errors-only',
    ...process.argv.slice(2),
  ],
  { encoding: 'utf8', env: { ...process.env, TURBO_TELEMETRY_DISABLED: '1' } },
)

if (status !== 0) {
  console.error(`${stdout}${stderr}`)
  process.exitCode = 1
}
