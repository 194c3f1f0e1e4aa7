// Tests `quorumlite run` with real applications, which run with only a loopback interface.
// README.md describes the trials, and what they need.
//
// Usage: node test/applications/run.mjs [APPLICATION...] [TRIAL...]

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { basename, join } from 'node:path'

const APPLICATIONS = readdirSync(join(import.meta.dirname, 'apps'))
  .filter((file) => file.endsWith('.mjs'))
  .map((file) => basename(file, '.mjs'))
const TRIALS = ['losses', 'restore', 'upgrade', 'latency']
const ISOLATED = ['--map-root-user', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh']

const given = process.argv.slice(2)
const known = [...APPLICATIONS, ...TRIALS]
for (const name of given) assert(known.includes(name), `${name} is none of ${known.join(', ')}`)

for (const name of chosen(APPLICATIONS)) {
  const { default: app } = await import(`./apps/${name}.mjs`)
  for (const trial of chosen(TRIALS)) {
    if (trial === 'restore' && !app.restore) continue
    if (trial === 'upgrade' && !app.installEarlier) continue
    // The trial has no network, so it has to find the releases in the cache.
    app.install()
    if (trial === 'upgrade') app.installEarlier()
    const command = [process.execPath, join(import.meta.dirname, 'trial.mjs'), name, trial]
    const { status } = spawnSync('unshare', [...ISOLATED, ...command], { stdio: 'inherit' })
    if (status !== 0) process.exitCode = 1
  }
}

function chosen(names) {
  const named = names.filter((name) => given.includes(name))
  return named.length > 0 ? named : names
}
