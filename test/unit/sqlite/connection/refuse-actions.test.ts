import { createEngine } from '@quorumlite/sqlite'
import { expect, test } from 'vitest'
import { createDatabase, openWriter } from '../support.ts'

test('fails instead of changing child rows', async () => {
  using engine = await createEngine({})
  const writer = openWriter(createDatabase(engine))
  const children = () => writer.cached('select id from child').all().flat().map(Number)
  for (const action of ['cascade', 'set null', 'set default']) {
    for (const sql of [
      'delete from parent where id = 1',
      'update parent set id = 3 where id = 1',
      'replace into parent values (1)',
    ]) {
      writer.exec(`drop table if exists child; drop table if exists parent;
        create table parent (id integer primary key); insert into parent values (1), (2), (7);
        create table child (id default 2 references parent on delete ${action} on update ${action});
        insert into child values (1)`)
      // The statement is compiled with its actions before the setting changes.
      const statement = writer.cached(sql)
      writer.refuseForeignKeyActions()
      expect(() => statement.run()).toThrow('foreign key action on table child')
      writer.exec('delete from parent where id = 7')
      expect(children()).toEqual([1])
      writer.resetRequestState()
      writer.cached(sql).run()
      expect(children()).not.toEqual([1])
    }
  }
})
