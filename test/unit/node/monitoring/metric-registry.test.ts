import {
  decodeClientResponse,
  encodeClientResponse,
  redactSql,
  toPrometheusText,
} from '@quorumlite/wire'
import { expect, test } from 'vitest'
import {
  MetricRegistry,
  SERIES_MAX,
} from '../../../../packages/core/node/src/monitoring/metric-registry.ts'
import { toFigures } from '../../../../packages/core/cluster/src/node-figures.ts'

test('the text for Prometheus has cumulative buckets in seconds, and escaped labels', () => {
  const metrics = new MetricRegistry()
  const durations = metrics.histogram('a_seconds', 'A.').with({ kind: 'x' })
  durations.record(1, 2)
  durations.record(100_000)
  metrics.gauge('b', 'B.', () => [[{ text: '"\\\n' }, Infinity]])
  expect(toPrometheusText(metrics.collect()).split('\n')).toEqual(
    expect.arrayContaining([
      '# TYPE quorumlite_a_seconds histogram',
      'quorumlite_a_seconds_bucket{kind="x",le="0.0005"} 0',
      'quorumlite_a_seconds_bucket{kind="x",le="0.001"} 2',
      'quorumlite_a_seconds_bucket{kind="x",le="60"} 2',
      'quorumlite_a_seconds_bucket{kind="x",le="+Inf"} 3',
      'quorumlite_a_seconds_sum{kind="x"} 100.002',
      'quorumlite_a_seconds_count{kind="x"} 3',
      String.raw`quorumlite_b{text="\"\\\n"} +Inf`,
    ]),
  )
})

test('histograms are encoded correctly wherever the buffer has to grow', () => {
  for (let length = 0; length < 1_000; length += 50) {
    const metrics = new MetricRegistry()
    for (const name of ['a_seconds', 'b_seconds']) metrics.histogram(name, 'x'.repeat(length))
    const body = {
      kind: 'metrics',
      value: { metrics: metrics.collect(), slowStatements: [] },
    } as const
    expect(decodeClientResponse(encodeClientResponse({ id: 1, body })).body).toEqual(body)
  }
})

test('the series of a metric are limited, and no count is lost', () => {
  const counter = new MetricRegistry().counter('a_total', '')
  for (let i = 0; i < SERIES_MAX + 50; i++) counter.with({ code: String(i) }).add()
  expect(counter.samples().slice(SERIES_MAX)).toMatchObject([
    { labels: { code: 'other' }, value: 50 },
  ])
})

test('top has the rates and percentiles of the interval, and none across a restart', () => {
  const metrics = new MetricRegistry()
  let uptime = 10
  metrics.gauge('uptime_seconds', '', () => uptime)
  const writes = metrics.histogram('request_duration_seconds', '').with({ kind: 'write' })
  const collect = () => [{ nodeId: 1, name: '', metrics: metrics.collect(), slowStatements: [] }]
  writes.record(900, 1_000)
  const before = collect()
  writes.record(7, 100)
  uptime = 12
  expect(toFigures(before, collect())).toMatchObject([
    { writesPerSecond: 50, writeP99Ms: expect.closeTo(9.95), readP99Ms: undefined },
  ])
  uptime = 1
  expect(toFigures(before, collect())).toMatchObject([
    { writesPerSecond: undefined, writeP99Ms: undefined },
  ])
})

test.each([
  ["select 'it''s', x'AB', 1.5e-3, .5, 0xFF, 1_000", 'select ?, ?, ?, ?, ?, ?'],
  ['select t1.c2, ?1, :a1, $2, ä1 from t1', 'select t1.c2, ?1, :a1, $2, ä1 from t1'],
  [`select "a'b", [c'], 'secret'`, `select "a'b", [c'], ?`],
  ["select /* it's */ 'secret' -- secret\n  from t", 'select ? from t'],
  ["select '--', 'secret', max'secret'", 'select ?, ?, max?'],
  [`select '${'secret'.repeat(1_000)}'`, 'select ?…'],
])('SQL %# is redacted', (sql, expected) => {
  expect(redactSql(sql)).toBe(expected)
})
