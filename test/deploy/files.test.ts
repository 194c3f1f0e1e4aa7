// Gives each deployment file to the program that checks such files.

import { copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { read, ROOT } from '../architecture/sources.ts'
import { directoryForTest } from '../support/directories.ts'
import { areInstalled, CHART, DEPLOY, run, VARIANTS } from './tools.ts'

const FLEET = ['--set', 'fleet.enabled=true,replicas=6']
const SILENT = { stdout: '', stderr: '' }

describe.skipIf(!areInstalled('helm'))('the chart', () => {
  test.each(VARIANTS)('passes helm lint for $kind', async ({ values }) => {
    await run('helm', ['lint', '--strict', CHART, ...values])
    // `helm lint` reports a value that the chart refuses only as information.
    await run('helm', ['template', 'db', CHART, ...values])
    await run('helm', ['lint', '--strict', CHART, ...values, ...FLEET])
  })

  test('gives each cluster of a fleet its own job in Prometheus', async () => {
    const { stdout } = await run('helm', ['template', 'db', CHART, ...VARIANTS[0].values, ...FLEET])
    expect(stdout).toMatch(
      /regex: db-3\|db-4\|db-5\s+targetLabel: job\s+replacement: quorumlite-default-db-c2/,
    )
  })

  test.each([
    ['image.tag=', 'Set image.repository and image.tag'],
    ['clusterSecret=', 'Set clusterSecret'],
    ['size=2', 'could bootstrap a second cluster'],
    ['fleet.enabled=true,replicas=4', 'a multiple of 3'],
    ['fleet.enabled=true,size=3', 'size must be unset'],
    ['gateway.tlsSecret=', 'The gateway requires either'],
    ['gateway.insecure=true', 'The gateway requires either'],
    ['archive.url=', 'nothing would be archived'],
    ['archive.ifExists=ignore', "'refuse', 'restore' or 'start-anew'"],
    ['antiAffinity=none', "'required' or 'preferred'"],
    [
      'embedded.enabled=true,extraArgs={--no-metrics}',
      'extraArgs applies only to standalone nodes',
    ],
  ])('refuses %s', async (setting, message) => {
    const args = ['template', 'db', CHART, ...VARIANTS[0].values, '--set', setting]
    await expect(run('helm', args)).rejects.toThrow(message)
  })
})

test.skipIf(!areInstalled('docker-compose'))('Compose has no complaint', async () => {
  const directory = directoryForTest()
  copyFileSync(join(DEPLOY, 'compose.yaml'), join(directory, 'compose.yaml'))
  writeFileSync(join(directory, 'cluster.secret'), '')
  expect(await run('docker-compose', ['config', '--quiet'], { cwd: directory })).toEqual(SILENT)
})

test.skipIf(!areInstalled('systemd-analyze'))('systemd has no complaint', async () => {
  // systemd checks that the program exists, so the unit gets the one of this repository.
  const unit = join(directoryForTest(), 'quorumlite.service')
  const text = read('examples/deploy/quorumlite.service')
  writeFileSync(unit, text.replace('/opt/quorumlite/node_modules', join(ROOT, 'node_modules')))
  // An unknown setting is only a warning, and does not change the exit code.
  expect(await run('systemd-analyze', ['verify', unit])).toEqual(SILENT)
})

test.skipIf(!areInstalled('actionlint'))('actionlint has no complaint', async () => {
  expect(await run('actionlint', [])).toEqual(SILENT)
})
