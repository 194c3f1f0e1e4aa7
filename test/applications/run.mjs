// Tests quorumlite/register with real applications. They are
// installed from npm, and run with only a loopback interface. Needs Linux, a build, a C++ compiler,
// and several gigabytes in the user's cache. All of it takes about an hour.
//
// Usage: node test/applications/run.mjs [NAME...], with the files of apps/, or `upgrade`.

import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { installNode, installPackages } from '../../scripts/install-application.mjs'

const apps = readdirSync(join(import.meta.dirname, 'apps')).map((file) => basename(file, '.mjs'))
const given = process.argv.slice(2)

for (const trial of given.length > 0 ? given : [...apps, 'upgrade']) {
  const name = trial === 'upgrade' ? 'directus' : trial
  const { default: app } = await import(`./apps/${name}.mjs`)
  const node = installNode(app.node)
  for (const release of trial === 'upgrade' ? [app.earlier, app] : [app])
    installPackages(release, node)
  const command = [node, '--no-warnings', join(import.meta.dirname, 'trial.mjs'), name, trial]
  const isolated = ['--map-root-user', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh']
  if (spawnSync('unshare', [...isolated, ...command], { stdio: 'inherit' }).status !== 0)
    process.exitCode = 1
}
