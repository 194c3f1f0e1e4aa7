// Runs the vector stores of Mastra and LangChain through the gateway, and on libSQL in this process.

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { LibSQLVectorStore } from '@langchain/community/vectorstores/libsql'
import { createClient } from '@libsql/client'
import { LibSQLVector } from '@mastra/libsql'
import { CONFIG } from '../gateway.js'

const DIMENSIONS = 64
const TEXTS = Array.from({ length: 200 }, (_, i) => `document ${i}`)

/** Stands in for a model. The seed is fixed, because libSQL's approximate search can miss a row. */
function embed(text) {
  return Array.from(createHash('sha512').update(text).digest(), (byte) => byte / 128 - 1)
}

/** Runs `use` on both sides. It returns lists of hits, whose scores may differ by rounding. */
async function compare(use) {
  const [actual, expected] = [await use(CONFIG), await use({ url: ':memory:' })]
  const withoutScores = (lists) => lists.map((hits) => hits.map((hit) => ({ ...hit, score: 0 })))
  assert.deepEqual(withoutScores(actual), withoutScores(expected))
  assert.ok(actual.every((hits) => hits.length > 0))
  for (const [i, { score }] of actual.flat().entries())
    assert.ok(Math.abs(score - expected.flat()[i].score) <= 1e-5)
}

await test("Mastra's LibSQLVector", () =>
  compare(async (config) => {
    const store = new LibSQLVector({ id: 'test', ...config })
    // Mastra hides a failure of vector_top_k behind a warning, and then scans by itself.
    const warnings = []
    store.__setLogger({
      debug() {},
      info() {},
      error() {},
      warn: (...parts) => warnings.push(parts),
    })
    const indexName = 'memory'
    await store.createIndex({ indexName, dimension: DIMENSIONS })
    await store.createIndex({ indexName: 'small', dimension: 2 })
    const metadata = TEXTS.map((_, i) => ({ group: i % 5 }))
    await store.upsert({ indexName, vectors: TEXTS.map(embed), ids: TEXTS, metadata })
    await assert.rejects(
      store.upsert({ indexName, vectors: [[1, 2]] }),
      /expects 64 dimensions but got 2/,
    )
    const query = (text, more) =>
      store.query({ indexName, queryVector: embed(text), topK: 5, ...more })
    const results = [
      await query('a', { includeVector: true }),
      await query('b', { filter: { group: { $in: [1, 2] } } }),
    ]
    await store.updateVector({ indexName, id: TEXTS[7], update: { vector: embed('a') } })
    await store.deleteVector({ indexName, id: results[0][0].id })
    results.push(await query('a'))
    assert.equal(results[2][0].id, TEXTS[7])
    assert.deepEqual(await store.describeIndex({ indexName }), {
      dimension: DIMENSIONS,
      count: 199,
      metric: 'cosine',
    })
    await store.deleteIndex({ indexName: 'small' })
    assert.deepEqual(await store.listIndexes(), [indexName])
    assert.deepEqual(warnings, [])
    await store.close()
    return results
  }))

await test("LangChain's LibSQLVectorStore", () =>
  compare(async (config) => {
    const db = createClient(config)
    await db.executeMultiple(`
      create table vectors (id integer primary key autoincrement, content text, metadata text, embedding F32_BLOB(${DIMENSIONS}));
      create index if not exists idx_vectors_embedding on vectors (libsql_vector_idx(embedding))`)
    const model = {
      embedDocuments: async (texts) => texts.map(embed),
      embedQuery: async (text) => embed(text),
    }
    const metadata = TEXTS.map((_, i) => ({ group: i % 2 }))
    const store = await LibSQLVectorStore.fromTexts(TEXTS, metadata, model, { db })
    const search = async (...query) =>
      (await store.similaritySearchWithScore(...query)).map(([document, score]) => ({
        document,
        score,
      }))
    const results = [
      await search('a', 5),
      await search('b', 10, { group: { operator: '=', value: 1 } }),
    ]
    await store.delete({ ids: [results[0][0].document.id] })
    results.push(await search('a', 5))
    db.close()
    return results
  }))
