// What has to work under every test runner, with real and with fake timers.

import assert from 'node:assert/strict'
import { createTestCluster, createTestDatabase } from 'quorumlite/testing'
import { useDatabase, useNode } from './scenario.js'

export const CASES = Object.entries({
  'open and connect': () => useNode(),
  createTestDatabase: useTestDatabase,
  createTestCluster: useTestCluster,
})

async function useTestDatabase() {
  const db = await createTestDatabase()
  await useDatabase(db).finally(() => db[Symbol.asyncDispose]())
}

async function useTestCluster() {
  const cluster = await createTestCluster()
  try {
    await useDatabase(cluster.node(1).db)
    const leader = await cluster.leader()
    await cluster.kill(leader)
    await cluster.db.execute("insert into file values ('later')")
    const { db, node } = await cluster.restart(leader)
    assert.equal((await db.query('select * from file', [], { readFrom: node.nodeId })).length, 2)
  } finally {
    await cluster.close()
  }
}
