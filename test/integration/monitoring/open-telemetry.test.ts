import { context, metrics, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics'
import {
  TracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
  type ReadableSpan,
} from '@opentelemetry/sdk-trace'
import { RawNode } from '@quorumlite/raft'
import { deliverMessages, message, OUTBOX_SCHEMA } from 'quorumlite/changes'
import { createTestDatabase } from 'quorumlite/testing'
import { afterAll, expect, test, vi } from 'vitest'

class ManualReader extends MetricReader {
  protected async onForceFlush(): Promise<void> {}
  protected async onShutdown(): Promise<void> {}
}

const exporter = new InMemorySpanExporter()
const processor = new SimpleSpanProcessor({ exporter })
const reader = new ManualReader()
metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }))
const db = await createTestDatabase()
await db.execute('create table t (a unique, b)')
// Tracing may begin after the client exists.
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [processor] }))

afterAll(async () => {
  await db.close()
  for (const api of [context, metrics, trace]) api.disable()
})

async function spansOf(run: () => Promise<unknown>): Promise<ReadableSpan[]> {
  exporter.reset()
  await run()
  return exporter.getFinishedSpans()
}

function within(name: string, run: () => Promise<unknown>): Promise<unknown> {
  return trace.getTracer('test').startActiveSpan(name, (span) => run().finally(() => span.end()))
}

function parentsAndNames(spans: ReadableSpan[]): string[] {
  return spans.flatMap(({ name, parentSpanContext }) => {
    const parent = spans.find((each) => each.spanContext().spanId === parentSpanContext?.spanId)
    return parent ? [`${parent.name} > ${name}`] : []
  })
}

test('the span of a failed statement has only its keywords', async () => {
  const spans = await spansOf(async () => {
    for (const sql of ['update t set a = "hunter"', 'hunter select'])
      await expect(db.execute(sql)).rejects.toThrow('hunter')
    await expect(Array.fromAsync(db.stream('select ‘hunter’'))).rejects.toThrow('hunter')
  })
  expect(spans.map(({ name, attributes }) => [name, attributes['db.query.text']])).toEqual([
    ['UPDATE main', 'update ? set ? = ?'],
    ['SQL main', '? select'],
    ['SELECT main', 'select ?'],
  ])
  const recorded = spans.map(({ attributes, status, events }) => [attributes, status, events])
  expect(JSON.stringify(recorded)).not.toMatch(/hunter/i)
})

test('a span says why its statement has not run in the calling thread', async () => {
  const large = 'select zeroblob(300000)'
  const spans = await spansOf(async () => {
    await db.query('select 1', [], { consistency: 'stale' })
    await db.query(large, [], { consistency: 'stale' })
    await db.transaction((tx) => tx.query('select 1'), { long: true })
  })
  const reasons = spans
    .filter(({ name }) => /^(SELECT|COMMIT)/.test(name))
    .map(({ attributes }) => attributes['quorumlite.slow_path'])
  expect(reasons).toEqual([undefined, 'large_result', 'option', 'option'])
})

test('a span follows the conventions for databases, and has no values', async () => {
  const insert = (): Promise<unknown> =>
    db.execute("insert into t values (?, 'secret')", ['secret'])
  const [ok, failed] = await spansOf(() => expect(insert().then(insert)).rejects.toThrow('UNIQUE'))
  expect([ok!.name, ok!.kind]).toEqual(['INSERT main', SpanKind.CLIENT])
  expect(ok!.attributes).toEqual({
    'db.system.name': 'sqlite',
    'db.namespace': 'main',
    'db.operation.name': 'INSERT',
    'db.query.text': 'insert into t values (?, ?)',
  })
  expect(failed!.status).toEqual({ code: SpanStatusCode.ERROR })
  expect(failed!.attributes['error.type']).toBe('CONSTRAINT_UNIQUE')
})

test('concurrent calls keep their own parents', async () => {
  const spans = await spansOf(() =>
    Promise.all([
      within('a', () => db.execute('delete from t')),
      within('b', () => db.batch(['delete from t', 'delete from t'])),
      within('c', () => db.executeMany('update t set b = ?', [[1], [2]])),
      within('d', () => db.query('select 1')),
      within('e', async () => {
        for await (const _ of db.stream('values (1), (2)')) break
      }),
    ]),
  )
  expect(parentsAndNames(spans).toSorted()).toEqual([
    'a > DELETE main',
    'b > BATCH main',
    'c > UPDATE main',
    'd > SELECT main',
    'e > VALUES main',
  ])
})

test('a transaction is the parent of its statements', async () => {
  const spans = await spansOf(() =>
    within('a', () => db.transaction((tx) => tx.execute('delete from t'))),
  )
  expect(parentsAndNames(spans)).toEqual([
    'TRANSACTION main > BEGIN main',
    'TRANSACTION main > DELETE main',
    'TRANSACTION main > COMMIT main',
    'a > TRANSACTION main',
  ])
})

test('a span processor that throws does not fail a committed write', async () => {
  vi.spyOn(processor, 'onEnd').mockImplementationOnce(() => {
    throw new Error('broken')
  })
  expect(await db.execute('insert into t values (1, 1)')).toMatchObject({ changes: 1 })
})

test('the SDK collects the current metrics of the node', async () => {
  const read = async (name: string, attributes: object = {}): Promise<number> => {
    const { resourceMetrics, errors } = await reader.collect()
    expect(errors).toEqual([])
    const metric = resourceMetrics.scopeMetrics[0]!.metrics.find(
      ({ descriptor }) => descriptor.name === name,
    )
    const wanted = JSON.stringify({ node: '1', ...attributes })
    return metric!.dataPoints.find((point) => JSON.stringify(point.attributes) === wanted)!
      .value as number
  }
  const writes = (): Promise<number> =>
    read('quorumlite_request_duration_seconds_bucket', { kind: 'write', le: '+Inf' })
  const before = await writes()
  await db.execute('delete from t')
  expect(await writes()).toBe(before + 1)
  expect(await read('quorumlite_is_leader')).toBe(1)
})

test('the backlog of the outbox is a gauge', async () => {
  await db.execute(OUTBOX_SCHEMA)
  await db.batch([1, 2].map((n) => message(db, 'withoutHandler', n)))
  await using _delivery = await deliverMessages(db.client, {}, { onError: () => undefined })
  const { resourceMetrics } = await reader.collect()
  const gauge = resourceMetrics.scopeMetrics
    .flatMap((scope) => scope.metrics)
    .find(({ descriptor }) => descriptor.name === 'quorumlite_outbox_backlog_messages')
  expect(gauge?.dataPoints).toMatchObject([{ value: 2 }])
})

test('`tracing: false` creates no spans', async () => {
  await using quiet = await createTestDatabase({ client: { tracing: false } })
  expect(await spansOf(() => quiet.transaction((tx) => tx.query('select 1')))).toEqual([])
})

// This test comes last, because it ends the node of all others.
test('a node that has failed is reported as neither ready nor leading', async () => {
  vi.spyOn(RawNode.prototype, 'ready').mockImplementationOnce(() => {
    throw new Error('a bug')
  })
  db.execute('insert into t values (2, 2)').catch(() => undefined)
  const values = async (): Promise<unknown[]> =>
    (await reader.collect()).resourceMetrics.scopeMetrics
      .flatMap((scope) => scope.metrics)
      .filter(({ descriptor }) => /^quorumlite_(ready|is_leader)$/.test(descriptor.name))
      .map(({ dataPoints }) => dataPoints[0]!.value)
  await expect.poll(values).toEqual([0, 0])
})
