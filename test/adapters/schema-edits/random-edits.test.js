// Each tool turns random edits of a populated table into migrations. Afterward, the table must be what
// the model says. Each file in tools/ exports `open(db, seed)`, which returns:
// - `create(columns)`, which creates the tables of model.js.
// - `edit(edit, remedy)`, which applies an edit. A remedy has SQL that is `appended` to the migration,
//   or `allowsLoss`.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createTestCluster } from 'quorumlite/testing'
import { defaultOf, drawCase, EXTRAS, ROWS } from './model.js'
import { scaled } from './scale.mjs'

const CASES = scaled(20, { nightly: 200 })
const given = process.argv.slice(2)
const cluster = await createTestCluster({ nodes: 1, client: { timeoutMs: 60_000 } })

for (const name of given.length > 0
  ? given
  : ['drizzle', 'prisma', 'knex', 'sequelize', 'typeorm']) {
  const tool = await import(`./tools/${name}.js`)
  await test(`${name}: an edit keeps the rest of the table, or is refused with a remedy`, async (t) => {
    const counts = { applied: 0, refused: 0 }
    for (let i = 0; i < CASES; i++) {
      const seed = Number(process.env.QL_SEED) + i
      await cluster.db.createDatabase(`${name}-${i}`)
      await runCase(tool, cluster.node(0).database(`${name}-${i}`), seed, counts).catch((cause) => {
        throw new Error(`seed ${seed}: ${JSON.stringify(drawCase(seed))}`, { cause })
      })
    }
    t.diagnostic(JSON.stringify(counts))
    assert.ok(counts.applied > 0)
  })
}
await cluster.close()

async function runCase(tool, db, seed, counts) {
  const { columns, extras, edits } = drawCase(seed)
  if (tool.dropsUnknownIndexes) extras.uniqueIndex = false
  const instance = tool.open(db, seed)
  try {
    await instance.create(columns)
    await db.execute(
      [ROWS, ...Object.keys(EXTRAS).flatMap((it) => (extras[it] ? EXTRAS[it] : []))].join(';'),
    )
    const values = { a: [12, 14], b: [22, 24], c: [32, 34] }
    for (const edit of edits) {
      if (tool.skips?.(edit)) return
      await applyEdit(tool, instance, db, edit, extras, counts)
      if (edit.next) values[edit.next.name] = edit.old ? values[edit.old.name] : [7, 7]
      await checkTable(tool, db, edit.after, extras, values)
    }
  } finally {
    await instance.close?.()
  }
}

async function applyEdit(tool, instance, db, edit, extras, counts) {
  const schemaOf = async () => [...(await db.query('select sql from sqlite_schema'))]
  const schema = await schemaOf()
  const error = await instance.edit(edit).then(
    () => undefined,
    (it) => it,
  )
  counts[error ? 'refused' : 'applied']++
  if (!error) return
  const [, list] = /rebuilding table item would drop (.*)/.exec(error.message) ?? []
  if (!list || tool.isNeverRefused) throw error
  assert.deepEqual(await schemaOf(), schema)
  // The refusal must be true: with the override, each thing that it names is really gone.
  const losses = list.split(', ')
  const restoring = {
    'trigger noted': EXTRAS.trigger,
    'unique index one_body on (body)': EXTRAS.uniqueIndex,
  }
  const isIntended = (loss) =>
    tool.hasUniqueConstraints &&
    edit.kind === 'unique' &&
    loss === `the uniqueness of (${edit.old.name})`
  for (const loss of losses) assert.ok(loss in restoring || isIntended(loss), loss)
  const appended = losses.flatMap((it) => restoring[it] ?? []).join(';')
  // CREATE would fail for a trigger or an index that the rebuild had kept.
  await instance.edit(edit, { appended, allowsLoss: losses.some(isIntended) })
}

async function checkTable(tool, db, columns, extras, values) {
  const list = async (sql) => (await db.query(sql, [], { values: true })).flat()
  const described = await db.query(`select name, lower(type) as type, "notnull", dflt_value,
      (select json_group_array(i."unique") from pragma_index_list('item') i, pragma_index_info(i.name) k
        where k.name = c.name) as indexes
    from pragma_table_info('item') c where length(name) = 1 order by name`)
  assert.deepEqual(
    described.map(({ name, type, notnull, dflt_value, indexes }) => ({
      name,
      type,
      required: notnull === 1,
      unique: indexes.includes('1'),
      indexed: indexes.includes('0'),
      fallback: dflt_value?.replaceAll(/[()']/g, ''),
    })),
    columns
      .map((it) => ({
        name: it.name,
        type: it.type,
        required: Boolean(it.required),
        unique: Boolean(it.unique),
        indexed: Boolean(it.indexed),
        fallback: defaultOf(it)?.toString(),
      }))
      .toSorted((x, y) => x.name.localeCompare(y.name)),
  )
  for (const { name } of columns)
    assert.deepEqual(await list(`select ${name} + 0 from item order by id`), values[name], name)
  assert.deepEqual(await list('select id, owner_id, body from item order by id'), [
    2,
    1,
    'two',
    4,
    2,
    'four',
  ])
  assert.deepEqual(await list('select item_id from part order by id'), [2, 4])
  if (extras.search) assert.deepEqual(await list("select body from search('four')"), ['four'])

  const tx = await db.begin()
  try {
    const names = columns.map(({ name }) => name)
    const insert = (body, n) =>
      tx.execute(`insert into item (body, ${names}) values (?, ${names.map(() => n)})`, [body])
    const count = async (table) => (await tx.query(`select * from ${table}`)).length
    assert.equal((await insert('new', 100)).lastInsertRowid, 10)
    assert.equal(await count("log where entry = 'new'"), Number(extras.trigger))
    if (extras.uniqueIndex) await assert.rejects(insert('two', 101), /UNIQUE/)
    if (tool.hasCheck) await assert.rejects(insert('', 102), /CHECK/)
    if (tool.hasCollation) assert.equal(await count("item where body = 'TWO'"), 1)
    await tx.execute('delete from owner where id = 1')
    assert.deepEqual([await count('item where id = 2'), await count('part')], [0, 1])
  } finally {
    await tx.rollback()
  }
}
