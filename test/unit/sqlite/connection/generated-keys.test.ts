import { createEngine, type NewKey } from '@quorumlite/sqlite'
import { expect, test } from 'vitest'
import { createDatabase, openWriter } from '../support.ts'

test('replaces the keys that SQLite generates', async () => {
  using engine = await createEngine({})
  const writer = openWriter(createDatabase(engine))
  const values = (sql: string) => writer.cached(sql).all().flat().map(Number)
  writer.exec(`create table a (id integer primary key autoincrement, v); create table log (id);
    create trigger logged after insert on a begin insert into log values (new.id); end`)
  const asked: NewKey[] = []
  const answers = [10n, 5n, 5n, 12n, 7n]
  writer.keySource = (generated) => {
    asked.push(generated)
    return generated.isDeclared ? answers.shift()! : generated.key
  }
  writer.exec('insert into a (v) values (1); insert into a values (null, 2)')
  // The first answer is taken, so the source is asked again.
  writer.cached('insert into a values (?, 3)').run([null])
  writer.exec('insert into a (v) select 4')
  expect(values('select id from a order by v')).toEqual([10, 5, 12, 7])
  expect(values('select seq from sqlite_sequence')).toEqual([12])
  expect(asked.slice(0, 2)).toEqual([
    {
      table: 'a',
      key: 1n,
      isDeclared: true,
      isOutermost: true,
      isTaken: false,
      hasNewSchema: false,
    },
    {
      table: 'log',
      key: 1n,
      isDeclared: false,
      isOutermost: false,
      isTaken: false,
      hasNewSchema: false,
    },
  ])
  expect(asked.filter(({ isTaken }) => isTaken)).toHaveLength(1)

  writer.keySource = undefined
  writer.exec('insert into a (v) values (5)')
  expect(values('select id from a where v = 5')).toEqual([13])
  expect(writer.cached('pragma integrity_check').get()).toEqual(['ok'])
})
