// `npm run build`: compiles the packages, then bundles. Prints nothing but errors.

import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

const turbo = fileURLToPath(import.meta.resolve('turbo/bin/turbo'))
const { status, stdout, stderr } = spawnSync(
  process.execPath,
  [turbo, 'run', 'build', '--output-logs=errors-only', ...process.argv.slice(2)],
  { encoding: 'utf8', env: { ...process.env, TURBO_TELEMETRY_DISABLED: '1' } },
)

if (status === 0) {
  await import('./bundle.mjs')
} else {
  console.error(`${stdout}${stderr}`)
  process.exitCode = 1
}
