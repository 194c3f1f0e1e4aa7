// Runs docs/monitoring/alerts.yml in the rule engine of Prometheus.

import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { read } from '../architecture/sources.ts'
import { directoryForTest } from '../support/directories.ts'

const RULES = join(import.meta.dirname, '../../docs/monitoring/alerts.yml')
const hasPromtool = spawnSync('promtool', ['--version']).status === 0

/**
 * Samples, one a minute, in the notation of promtool. A key is the node, and a series without the
 * prefix `quorumlite_`.
 */
type Series = Record<string, string>

interface Case {
  /** Replaces series of a healthy cluster. */
  readonly series: Series
  /** Names without the prefix, and severities: exactly these fire after 20 minutes. */
  readonly firing: readonly string[]
}

const onAll = (name: string, values: string): Series =>
  Object.fromEntries([1, 2, 3].map((node) => [`${node} ${name}`, values]))
const ENDS = '1x9 stale'
const IDLE = 'fleet_move_idle_seconds'
const FAILS = '1x9 0x11'

const HEALTHY: Series = {
  ...onAll('up', '1x20'),
  ...onAll('has_leader', '1x20'),
  ...onAll('ready', '1x20'),
  ...onAll('is_leader', '0x20'),
  ...onAll('uptime_seconds', '0+60x20'),
  ...onAll('disk_free_bytes', '1000x20'),
  ...onAll('disk_reserve_bytes', '100x20'),
  ...onAll('memory_available_bytes', '500x20'),
  ...onAll('memory_limit_bytes', '1000x20'),
  ...onAll('archive_lag_seconds', '100x20'),
  ...onAll('archive_interval_seconds', '60x20'),
  ...onAll('archive_failing', '0x20'),
  ...onAll(`${IDLE}{phase="copying"}`, '200x20'),
  ...onAll(`${IDLE}{phase="switching"}`, '2x20'),
  '1 is_leader': '1x20',
}

const slow = (histogram: string, labels = ''): Series => ({
  [`1 ${histogram}_bucket{${labels}le="0.05"}`]: '0+90x20',
  [`1 ${histogram}_bucket{${labels}le="5"}`]: '0+100x20',
  [`1 ${histogram}_bucket{${labels}le="+Inf"}`]: '0+100x20',
})
const only = (alert: string, series: Series): [string, Case] => [alert, { series, firing: [alert] }]

const CASES: Record<string, Case> = {
  healthy: { series: {}, firing: [] },
  'a restart of one node': {
    series: {
      '2 up': '1x18 0 1',
      '2 uptime_seconds': '0+60x18 stale 5',
      '2 ready': '1x18 stale 0',
    },
    firing: [],
  },
  'one node is down': { series: { '3 up': FAILS, '3 has_leader': ENDS }, firing: ['Down warning'] },
  'a majority is down': {
    series: {
      ...onAll('up', FAILS),
      ...onAll('has_leader', ENDS),
      '3 up': '1x20',
      '3 has_leader': FAILS,
    },
    firing: ['Down warning', 'NoLeader critical'],
  },
  'all nodes are down': {
    series: { ...onAll('up', FAILS), ...onAll('has_leader', ENDS) },
    firing: ['AllDown critical', 'Down warning'],
  },
  'service discovery has lost all nodes': {
    series: { ...onAll('up', ENDS), ...onAll('has_leader', ENDS) },
    firing: ['AllDown critical'],
  },
  'a node is stalled': {
    series: { '2 events_total{kind="stalled",level="error"}': '0x9 1x11', '2 ready': FAILS },
    firing: ['ErrorEvent critical', 'NotReady warning'],
  },
  'a removed node is not scraped any more': { series: { '3 up': ENDS }, firing: [] },
  'the store was down briefly, and one node misses the reports of the archiver': {
    series: {
      '1 events_total{kind="archiveFailed",level="error"}': '0x18 1 1',
      '2 archive_lag_seconds': '0+60x20',
    },
    firing: [],
  },
  'a node that lags still sees a move that has ended': {
    series: {
      [`2 ${IDLE}{phase="copying"}`]: '0+60x20',
      [`3 ${IDLE}{phase="switching"}`]: '0+60x20',
    },
    firing: [],
  },
  'only a follower misses a peer': { series: { '2 peer_connected{peer="3"}': FAILS }, firing: [] },
  ...Object.fromEntries([
    only('NotReady warning', { '2 ready': FAILS }),
    only('Restarting warning', { '2 uptime_seconds': '9 1 9 1 9 1 9 1+60x13' }),
    only('FrequentElections warning', { '1 elections_total': '0+1x20' }),
    only('PeerDisconnected warning', { '1 peer_connected{peer="3"}': FAILS }),
    only('PeerLagging warning', { '1 peer_lag_entries{peer="3"}': '2000x20' }),
    only('SlowWrites warning', slow('request_duration_seconds', 'kind="write",')),
    only('SlowDisk warning', slow('log_fsync_duration_seconds')),
    only('Backlog warning', { '1 queue_length{queue="writes"}': '2000x20' }),
    only('InternalErrors warning', { '1 request_errors_total{code="INTERNAL"}': '0x18 1 1' }),
    only('WritesRefused critical', { '1 request_errors_total{code="DISK_LOW"}': '0x18 1 1' }),
    only('NearLimit warning', { '1 limit_usage_ratio{limit="sessionsMax"}': '0.9x20' }),
    only('LimitExceeded warning', { '1 limit_exceeded_total{limit="sessionsMax"}': '0+1x20' }),
    only('DiskLow warning', { '2 disk_free_bytes': '300x20' }),
    only('MemoryLow warning', { '2 memory_available_bytes': '50x20' }),
    only('CheckpointsBehind warning', { '2 log_replay_bytes': '600000000x20' }),
    only('ErrorEvent critical', { '2 events_total{kind="damaged",level="error"}': '0x18 1 1' }),
    only('SlowStatements warning', { '1 events_total{kind="slowStatement"}': '0+120x20' }),
    only('ArchiveBehind critical', onAll('archive_lag_seconds', '0x9 60+60x11')),
    only('ArchiveFailing warning', { '2 archive_failing': '0x9 1x11' }),
    only('MoveStuck warning', onAll(`${IDLE}{phase="copying"}`, '0x13 0+60x6')),
    only('MoveBlocksWrites critical', onAll(`${IDLE}{phase="switching"}`, '0x19 11')),
    only('FleetProblem critical', onAll('fleet_problems{kind="missing"}', '0x17 1x2')),
    only('AccessRefused warning', { '1 denied_requests_total': '0+120x20' }),
  ]),
}

function toRuleTest([name, { series, firing }]: [string, Case]): object {
  const input = Object.entries({ ...HEALTHY, ...series }).map(([key, values]) => {
    const [, node, metric, labels = ''] = /^(\d) (\w+)(?:\{(.*)\})?$/.exec(key)!
    const prefix = metric === 'up' ? '' : 'quorumlite_'
    return { series: `${prefix}${metric}{job="quorumlite",instance="${node}",${labels}}`, values }
  })
  // A healthy cluster of another job must not hide anything.
  for (const metric of ['up', 'quorumlite_has_leader'])
    input.push({ series: `${metric}{job="quorumlite-other",instance="9"}`, values: '1x20' })
  const samples = firing.map((alert) => {
    const [suffix, severity] = alert.split(' ')
    const labels = `{alertname="Quorumlite${suffix}",job="quorumlite",severity="${severity}"}`
    return { labels, value: 1 }
  })
  const expr = `group by (alertname, job, severity) (ALERTS{alertstate="firing"}) # ${name}`
  const check = { expr, eval_time: '20m', exp_samples: samples }
  return { interval: '1m', input_series: input, promql_expr_test: [check] }
}

test('each rule has a case, with the severity that the page names', () => {
  const rules = [...read('docs/monitoring/alerts.yml').matchAll(/alert: Quorumlite(\w+)/g)]
  const rows = [
    ...read('docs/reference/monitoring.md').matchAll(/^\| `Quorumlite(\w+)` \| (\w+)/gm),
  ]
  const fired = new Set(Object.values(CASES).flatMap(({ firing }) => firing))
  expect(fired).toEqual(new Set(rows.map(([, name, severity]) => `${name} ${severity}`)))
  expect(fired.size).toBe(rules.length)
})

test.runIf(hasPromtool)('promtool finds exactly the expected alerts in each case', () => {
  const directory = directoryForTest()
  const file = join(directory, 'tests.yml')
  const tests = Object.entries(CASES).map(toRuleTest)
  writeFileSync(file, JSON.stringify({ rule_files: [RULES], evaluation_interval: '1m', tests }))
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], {
    encoding: 'utf8',
  })
  expect(status, stdout + stderr).toBe(0)
})
