import { runInNewContext } from 'node:vm'
import { createTestDatabase } from 'quorumlite/testing'
import { expect, test } from 'vitest'

const foreign = (bytes: Uint8Array): Uint8Array =>
  runInNewContext('new Uint8Array(bytes)', { bytes }) as Uint8Array

test('accepts byte arrays of another context as values, positions and files', async () => {
  await using db = await createTestDatabase()
  const bytes = Uint8Array.of(1, 2, 3)
  await db.execute('create table file (bytes blob)')
  await db.executeMany('insert into file values (?)', [[foreign(bytes)]])
  const written = await db.execute('update file set bytes = ?', [foreign(bytes)])
  const position = { ...written.position, timelineId: foreign(written.position.timelineId) }
  await db.local.waitFor(position)
  expect(db.local.query('select * from file where bytes = ?', [foreign(bytes)])).toHaveLength(1)
  const chunks = []
  for await (const chunk of db.export()) chunks.push(chunk)
  await db.client.importDatabase('copy', foreign(Buffer.concat(chunks)))
  expect(await db.client.database('copy').query('select * from file')).toEqual([{ bytes }])
})
