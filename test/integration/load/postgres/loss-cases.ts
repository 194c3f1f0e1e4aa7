// Random tables, each of which must either behave as in PostgreSQL or stop the import.

import { loadFromPostgres, planFromPostgres, type PostgresFinding } from 'quorumlite/load'
import { expect, test } from 'vitest'
import { SeededRandom } from '../../../sim/random.ts'
import { scaled } from '../../../support/scale.mjs'
import { seeds } from '../../../support/seed.ts'
import type { Servers } from './servers.ts'

/** In the SQL, `@` stands for the table's name. */
interface Sample {
  readonly create: string
  /** Statements that both databases understand. */
  readonly write: () => string
  /** The columns that are compared. */
  readonly select?: string
  /** Whether the import may report a loss. If not, it must translate the table. */
  readonly mayLose?: boolean
}

const PRELUDE = `
  create schema other; create extension citext; create extension moddatetime; create extension file_fdw;
  create server files foreign data wrapper file_fdw;
  create collation loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
  create type pair as (x int, y text); create domain positive as int check (value > 0);
  create type checked as (x positive, y text);`

const trigger = (event: string, body: string): string => `
  create function @_run() returns trigger language plpgsql as $$ begin ${body}; end $$;
  create trigger @_trigger ${event} on @ for each row execute function @_run();`

function generators(random: SeededRandom, version: number): (() => Sample)[] {
  const pick = random.pick.bind(random)
  const number = (): string => pick(['null', '-1', '0', '1', '2', '3'])
  const change = (): string =>
    pick([
      `insert into @ (a) values (${number()})`,
      `update @ set a = ${number()} where a = ${number()}`,
      `delete from @ where a = ${number()}`,
    ])
  const numbers = 'create table @ (a int, b int); insert into @ values (1, 1), (2, 2);'
  return [
    function inheritance() {
      const key = pick(['', 'primary key', 'unique', 'not null', ', check (a < 9) no inherit'])
      const heirs = Array.from({ length: 1 + random.below(3) }, (_, i) => ({
        name: `${pick(['other', 'other', 'other', 'public'])}.@_${i}`,
        extra: random.chance(0.15) ? `c${i} int default 7` : '',
        value: random.chance(0.2) ? pick([1, 9]) : 2 + i,
      }))
      const children = heirs.map(({ name, extra, value }, i) => {
        const parent = i > 0 && random.chance(0.3) ? heirs[i - 1]!.name : '@'
        return `create table ${name} (${extra}) inherits (${parent}); insert into ${name} (a) values (${value});`
      })
      let fresh = 5
      return {
        create: `create table @ (a int ${key}); insert into @ values (1); ${children.join(' ')}`,
        write: () =>
          fresh < 8 ? `insert into @ values (${fresh++})` : 'delete from @ where a = 2',
        select: 'a',
        mayLose: heirs.some((it) => it.name[0] === 'p' || it.extra || [1, 9].includes(it.value)),
      }
    },
    () => ({
      create: `create table @ (a int, b int) partition by list (a); create table @_0 partition of @ default;
        create table other.@_1 partition of @ for values in (1); insert into @ values (1, 1), (2, 2);`,
      write: change,
    }),
    () => ({ create: `${numbers} alter extension citext add table @;`, write: change }),
    function identity() {
      const when = pick(['always', 'by default'])
      return {
        create: `create table @ (a int generated ${when} as identity (start 10) ${pick(['primary key', 'unique'])}, b int);
          insert into @ (b) values (1);`,
        write: () =>
          pick([
            'insert into @ (b) values (2)',
            `insert into @ values (${pick([-1, 0, 5, 10])}, 3)`,
            `update @ set ${pick(['a = 1', 'a = a', 'b = 4'])} where a = 10`,
          ]),
      }
    },
    function collation() {
      const names = ['"default"', '"C"', '"en-x-icu"', '"tr-x-icu"', 'loose', 'ucs_basic']
      if (version >= 18) names.push('pg_c_utf8', 'pg_unicode_fast')
      const [column, inner] = [pick(names), random.chance(0.3) ? pick(names) : undefined]
      const a = pick(['%', "(% || '')", 'btrim(%)', "coalesce(%, '')", '%::varchar']).replace(
        '%',
        inner ? `(a collate ${inner})` : 'a',
      )
      const constraint = pick([
        `create unique index on @ (lower(${a}))`,
        `create unique index on @ (upper(${a}))`,
        `create unique index on @ ((${a}))`,
        ...[
          `${a} = lower(${a})`,
          `${a} = upper(${a})`,
          `${a} not like 'é%'`,
          `${a} not ilike 'é%'`,
          `${a} not in ('é', 'i')`,
          `strpos(${a}, 'e') = 0`,
        ].map((it) => `alter table @ add check (${it})`),
      ])
      const effective = inner ?? column
      // Full case mapping of a final sigma is reproduced only for unique keys.
      const words = ['é', 'É', 'e', 'E', 'i', 'I', 'ı', 'ß', 'SS']
      if (effective !== '"tr-x-icu"') words.push('ΑΣ', 'ας')
      else words.splice(-2, 2, 'İ')
      return {
        create: `create table @ (a text collate ${column}, b int); ${constraint};`,
        write: () => `insert into @ (a) values ('${pick(words)}')`,
        mayLose: column === 'loose' || inner === 'loose',
      }
    },
    function composite() {
      const type = pick(['pair', 'pair', 'checked'])
      const values = ['null', "'(,)'", "'(1,)'", "'(,a)'", "'(1,a)'", `'(1,"")'`, `'(0,",")'`]
      return {
        create: `create table @ (a ${type} ${pick(['not null', 'check (a is null)', 'check (a is not null)', 'check (not a is null)'])}, b int);`,
        write: () => `insert into @ (a) values (${pick(values)})`,
        mayLose: type === 'checked',
      }
    },
    function timestamps() {
      const event = pick(['update', 'update of a', 'insert or update'])
      const now = pick(['now()', 'current_timestamp', "timezone('utc', now())"])
      const create = random.chance(0.2)
        ? 'create trigger @_trigger before update on @ for each row execute function moddatetime(at);'
        : trigger(`before ${event}`, `NEW.at ${pick(['=', ':='])} ${now}; return new`)
      return {
        create: `${numbers} alter table @ add at timestamp; ${create}`,
        write: () => (random.chance(0.2) ? 'update @ set b = 5 where a = 2' : change()),
        select: 'a, case when at is null then 0 else 1 end',
      }
    },
    function triggers() {
      const [event, body, mayLose] = pick([
        ['before insert', "if new.a < 1 then raise exception 'no'; end if; return new", true],
        ['after update', "if new.a < 1 then raise 'no'; end if; return null", true],
        ['after insert', 'assert new.a > 0; return null', true],
        ['before insert', 'new.b := new.a; return new', true],
        ['before delete', 'return new', true],
        ['before insert', 'return null', true],
        ['after insert', 'update @ set b = 9; return null', true],
        ['after insert', "perform pg_notify('c', row_to_json(new)::text); return null", false],
        [
          'after delete',
          "if old.a > 0 then raise notice 'gone'; notify c; end if; return old",
          false,
        ],
      ] as const)
      const isDisabled = random.chance(0.2)
      const disable = isDisabled ? 'alter table @ disable trigger @_trigger;' : ''
      return {
        create: numbers + trigger(event, body) + disable,
        write: change,
        mayLose: mayLose && !isDisabled,
      }
    },
    function rules() {
      const [rest, mayLose] = pick([
        ['create rule @_rule as on delete to @ do instead nothing;', true],
        ['create rule @_rule as on insert to @ do also update @ set b = 9;', true],
        ['create rule @_rule as on insert to @ do also notify c;', false],
        ['create policy @_policy on @ using (a > 1);', false],
        [
          'alter table @ enable row level security; create policy @_policy on @ using (true);',
          false,
        ],
        [
          'alter table @ enable row level security; create policy @_policy on @ using (true) with check (a > 1);',
          true,
        ],
      ] as const)
      return { create: numbers + rest, write: change, mayLose }
    },
    function derived() {
      const [column, mayLose] = pick([
        ['generated always as (a + 1) stored', false],
        ['generated always as (ascii(md5(a::text))) stored', true],
        ["default ascii('a')", true],
      ] as const)
      return { create: `create table @ (a int, b int ${column});`, write: change, mayLose }
    },
    function notValid() {
      const old = pick(['1', 'null', '-1'])
      const constraints = [
        'alter table @ add check (a > 0)',
        'alter domain @_type add check (value > 0)',
      ]
      if (version >= 18) constraints.push('alter table @ add not null a')
      return {
        create: `create domain @_type as int; create table @ (a @_type, b int);
          insert into @ values (${old}, 1); ${pick(constraints)} not valid;`,
        write: change,
        mayLose: old !== '1',
      }
    },
  ]
}

const isLoss = ({ kind }: PostgresFinding): boolean => kind.startsWith('los')

export function lossCases(servers: Servers): void {
  test.for(seeds(scaled(1, { nightly: 40 })))(
    'a random table shows the same rows and accepts the same writes, or stops the import (seed %i)',
    async (seed) => {
      const { postgres, client } = servers
      const random = new SeededRandom(seed)
      const version = Number(postgres.psql('postgres', 'show server_version_num')) / 10_000
      const kinds = generators(random, version)
      const samples = Array.from({ length: 8 * kinds.length }, (_, i) => {
        const { create, write, select = 'a, b', mayLose = false } = kinds[i % kinds.length]!()
        const name = `t${1000 + i}`
        const named = (sql: string): string => sql.replaceAll('@', name)
        const read = `select ${select} from ${name}`
        const steps = [read, ...Array.from({ length: 8 }, () => named(write())), read]
        return { name, create: named(create), steps, mayLose }
      })
      const role = `writer${seed}`
      const { name, url } = servers.create(
        `${PRELUDE} ${samples.map((it) => it.create).join('\n')}
         create role ${role}; grant all on all tables in schema public to ${role};`,
        `template template0 locale '${random.pick(['C', 'C.UTF-8'])}'`,
      )
      const selection = { schemas: ['public'] }
      const losses = (await planFromPostgres(url, selection)).findings.filter(isLoss)
      const refusal = await loadFromPostgres(client, name, url, selection).catch((it) => it)
      expect(losses.filter(({ object }) => !refusal.message.includes(object))).toEqual([])
      const allowed = { ...selection, allowLostData: true, allowLostConstraints: true }
      const { findings } = await loadFromPostgres(client, name, url, allowed)
      expect(findings.filter(isLoss)).toEqual(losses)

      const isReported = (table: string): boolean => losses.some((it) => it.object.includes(table))
      expect(samples.filter((it) => isReported(it.name) && !it.mayLose)).toEqual([])
      const kept = samples.filter((it) => !isReported(it.name))
      const script = kept.flatMap(({ steps }) => steps.map((it) => `${it};\n\\echo :ERROR;`))
      const outputs = postgres
        .psql(name, `\\set ON_ERROR_STOP 0\nset role ${role};\n${script.join('\n')}`)
        .split(';')
        .map((it) => it.split('\n').filter(Boolean).toSorted())
      for (const { create, steps } of kept) {
        for (const [i, sql] of steps.entries()) {
          const actual: string[] = await client
            .database(name)
            .execute(sql)
            .then(
              ({ rows }) => ['false', ...rows.map((row) => Object.values(row).join('|'))],
              ({ code }) => [code.startsWith('CONSTRAINT') ? 'true' : code],
            )
          const context = [create, ...steps.slice(0, i + 1)].join('\n')
          expect(actual.filter(Boolean).toSorted(), context).toEqual(outputs.shift())
        }
      }
    },
  )

  test('one refusal lists all that would be lost, with the flags that accept it', async () => {
    const { name, url } = servers.create(`${PRELUDE}
      create table doc (body oid default lo_from_bytea(0, 'text') not null); insert into doc default values;
      create foreign table remote (a int) server files options (filename '/dev/null');
      create table other.log (a int) partition by list (a); create table stray partition of other.log default;
      create table base (a int); create table other.wide (b int) inherits (base); insert into other.wide values (1, 2);
      create table hashed (a text, b text generated always as (md5(a)) stored)`)
    const load = (options: object) =>
      loadFromPostgres(servers.client, name, url, { schemas: ['public'], ...options })
    const { code, message, hint } = await load({}).catch((it) => it)
    expect([code, hint]).toEqual([
      'LOSSY_IMPORT',
      expect.stringContaining('--allow-lost-data --allow-lost-constraints'),
    ])
    expect(message.match(/(?<=^ {4})[^:]+/gm)).toEqual([
      'base',
      'foreign table remote',
      'partition stray',
      'large objects',
      'expression of hashed.b',
    ])
    await expect(load({ allowLostConstraints: true })).rejects.toThrow('would lose data:')
    servers.postgres.psql(name, 'select lo_unlink(body) from doc')
    const { tables } = await load({ exclude: ['remote', 'log', 'wide', 'hashed'] })
    expect(tables.map((it) => `${it.name} ${it.rows}`)).toEqual(['base 0', 'doc 1'])
  })

  test('a check that fails on the first of many stored rows is reported', async () => {
    const { tables, objects } = await servers.load(
      `create table t (a float4 constraint rounded check (a > 0.1), b text);
       insert into t select 0.1, repeat('x', 1000) from generate_series(1, 5000)`,
      { allowLostConstraints: true },
    )
    expect([tables[0]!.rows, objects('lost-constraint')]).toEqual([
      5000,
      ['constraint rounded on t'],
    ])
  })

  test('an infinite interval is a lossy cast', async ({ skip }) => {
    const version = Number(servers.postgres.psql('postgres', 'show server_version_num'))
    skip(version < 170_000, 'intervals can be infinite since PostgreSQL 17')
    const { rows, objects } = await servers.load(
      "create table t (a interval); insert into t values ('infinity'), ('-infinity'), ('1s'), (null)",
      { casts: { interval: 'milliseconds' }, allowLossyCasts: true },
    )
    expect(objects('lossy-cast')).toEqual(['t.a'])
    expect(await rows('select a from t')).toEqual([[8.64e15], [-8.64e15], [1000], [null]])
  })

  test('guarded identity columns and timestamp triggers work in concurrent transactions', async () => {
    const { db, rows } = await servers.load(
      `create table t (id int generated always as identity primary key, a int, at timestamptz);
       ${trigger('before update', 'new.at = now(); return new').replaceAll('@', 't')}`,
    )
    await Promise.all(
      [1, 2, 3].map((a) =>
        db.transaction(
          async (tx) => {
            const [row] = (await tx.execute('insert into t (a) values (?) returning id', [a])).rows
            await tx.execute('update t set a = a + 1 where id = ?', [row!['id'] as number])
          },
          { concurrent: true },
        ),
      ),
    )
    expect(await rows('select sum(a), count(at) from t')).toEqual([[9, 3]])
  })
}
