import type { PrincipalInfo } from '@quorumlite/cluster'
import { createSeededRandom } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { AccessModel, type Backup, type Level, Securable, Table } from './access-model.ts'
import { startTenants } from './tenants.ts'

const STEPS = 70
const TABLE_NAMES = ['a', 'b', 'c', 'd']
const COLUMN_NAMES = ['w', 'x', 'y', 'z', 'secret']
const ROLES = [undefined, 'read', 'write'] as const
const SEEDS = Array.from({ length: scaled(2, { nightly: 40 }) }, (_, i) => SEED + i)

test.each(SEEDS)('the effective access is what the admin asked for (seed %i)', async (seed) => {
  const { run, root, access, codeOf, connect } = await startTenants({ nodes: 1 })
  const shop = root.database('shop')
  // The model leaves out table `t`. It is never dropped, so it shows that each backup is of this database.
  await run(access.grant('app', 'read', 'bank'))
  const app = await connect(await run(access.createToken('app')))
  const model = new AccessModel()
  const random = createSeededRandom(seed)
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random.next() * items.length)]!
  const unused = (names: string[], taken: Securable[]): string | undefined =>
    pick(names.filter((name) => !taken.some((it) => it.name === name)))
  const history: string[] = []
  let backup: [Backup, Buffer] | undefined
  let keys = 0

  const migrate = (sql: string): Promise<unknown> => {
    history.push(sql)
    return run(shop.execute(sql))
  }
  /** A refused command must have a reason, and changes nothing. */
  const ask = async (what: string, call: Promise<void>, mayRefuse: boolean, apply: () => void) => {
    const code = await codeOf(call)
    history.push(`${what}: ${code}`)
    if (code === 'ok') apply()
    else expect([code, mayRefuse], history.join('\n')).toEqual(['INVALID_ARGUMENT', true])
  }
  const scopeOf = (table: Table, column?: Securable) => ({
    table: table.name,
    ...(column && { columns: [column.name] }),
  })
  const grant = (table: Table, column?: Securable) => {
    const level = pick<Level>([1, 2])
    const current = (): number =>
      column ? model.columnLevel(table, column) : model.tableLevel(table)
    const scope = scopeOf(table, column)
    const call = access.grant('app', ROLES[level]!, 'shop', scope)
    return ask(`grant ${level} ${JSON.stringify(scope)}`, call, current() >= level, () => {
      model.grant(table, column, level)
      expect(current(), history.join('\n')).toBe(level)
    })
  }
  const revoke = (table: Table, column?: Securable) => {
    const scope = scopeOf(table, column)
    const call = access.revokeGrant('app', 'shop', scope)
    return ask(`revoke ${JSON.stringify(scope)}`, call, model.role === 'write', () =>
      model.revoke(table, column),
    )
  }
  const createTable = async (): Promise<void> => {
    const name = unused(TABLE_NAMES, model.tables)
    if (!name) return
    const table = new Table(name)
    table.columns = [`key${keys++}`, 'x', 'secret'].map((it) => new Securable(it))
    model.tables.push(table)
    await migrate(`create table ${name} (${table.columns.map((it) => it.name).join()})`)
  }
  const steps: ((table: Table, column: Securable) => Promise<unknown>)[] = [
    (table) => grant(table),
    grant,
    grant,
    (table) => revoke(table),
    revoke,
    () => {
      const level = pick<Level>([1, 2])
      const call = access.grant('app', ROLES[level]!, 'shop', { allTables: true })
      const isCovered = model.role !== 'none' && (model.role !== 'read' || level === 1)
      return ask(`grant ${level} all`, call, isCovered, () => model.grantAllTables(level))
    },
    () => {
      const role = pick(['read', 'write-data', 'write'] as const)
      const call = access.grant('app', role, 'shop')
      const mayRefuse = role === 'write' && model.hasRevocations
      return ask(`grant ${role}`, call, mayRefuse, () => {
        expect(mayRefuse, history.join('\n')).toBe(false)
        model.grantRole(role)
      })
    },
    async () => {
      history.push(`revoke shop: ${await codeOf(access.revokeGrant('app', 'shop'))}`)
      model.revokeDatabase()
    },
    createTable,
    async (table) => {
      const name = unused(COLUMN_NAMES, table.columns)
      if (!name) return
      table.columns.push(new Securable(name))
      await migrate(`alter table ${table.name} add ${name}`)
    },
    async (table, column) => {
      const name = unused(COLUMN_NAMES, table.columns)
      if (!name || column === table.columns[0]) return
      await migrate(`alter table ${table.name} rename ${column.name} to ${name}`)
      column.name = name
    },
    async (table) => {
      const name = unused(TABLE_NAMES, model.tables)
      if (!name) return
      await migrate(`alter table ${table.name} rename to ${name}`)
      table.name = name
    },
    async (table, column) => {
      if (column === table.columns[0]) {
        model.endGrants(table)
        model.tables = model.tables.filter((it) => it !== table)
        return migrate(`drop table ${table.name}`)
      }
      model.endGrants(column)
      table.columns = table.columns.filter((it) => it !== column)
      return migrate(`alter table ${table.name} drop ${column.name}`)
    },
    ({ name, columns }) => {
      const list = columns.map((it) => it.name).join()
      return migrate(`create table rebuilt (${list}); insert into rebuilt select ${list} from ${name};
        drop table ${name}; alter table rebuilt rename to ${name}`)
    },
    async () => {
      const copy = `copy${keys++}`
      await run(root.copyDatabase('shop', copy))
      expect(await codeOf(app.database(copy).query('select 1'))).toBe('PERMISSION_DENIED')
      await run(root.dropDatabase(copy))
    },
    ...Array.from({ length: 2 }, () => async () => {
      history.push(backup ? 'restore' : 'back up')
      if (backup) {
        await run(root.importDatabase('shop', backup[1], { replace: true }))
        model.restore(backup[0])
        backup = undefined
        return
      }
      // The backup then identifies all its tables. table-restores.test.ts has backups that do not.
      await run(access.grant('other', 'read', 'shop', { allTables: true }))
      backup = [model.backUp(), Buffer.concat(await run(Array.fromAsync(shop.export())))]
    }),
  ]

  for (let i = 0; i < STEPS; i++) {
    while (model.tables.length < 2) await createTable()
    const table = pick(model.tables)
    await pick(steps)(table, pick(table.columns))
    const allows = async (call: Promise<unknown>): Promise<boolean> => {
      const code = await codeOf(call)
      expect(['ok', 'PERMISSION_DENIED']).toContain(code)
      return code === 'ok'
    }
    const info = await run(access.principal('app'))
    const [expected, actual, listed]: [string[], string[], string[]] = [[], [], []]
    for (const each of model.tables) {
      const { name } = each
      for (const column of each.columns) {
        const reads = await allows(app.query(`select ${column.name} from ${name}`))
        const writes = await allows(app.execute(`update ${name} set ${column.name} = 1`))
        actual.push(`${name}.${column.name} ${Number(reads) + Number(writes)}`)
        expected.push(`${name}.${column.name} ${model.columnLevel(each, column)}`)
        if (isListedAsReadable(info, name, column.name) !== reads) listed.push(actual.at(-1)!)
      }
      actual.push(`delete ${name} ${await allows(app.execute(`delete from ${name}`))}`)
      expected.push(`delete ${name} ${model.mayDelete(each)}`)
    }
    expect(actual, history.join('\n')).toEqual(expected)
    expect(listed, `${history.join('\n')}\n${JSON.stringify(info)}`).toEqual([])
  }
})

function isListedAsReadable(info: PrincipalInfo, table: string, column: string): boolean {
  if (info.tableGrants?.some((it) => it.table === table && it.columns.includes(column))) return true
  const isRevoked = info.revocations?.some(
    (it) => it.role === 'read' && it.table === table && (it.columns?.includes(column) ?? true),
  )
  return !isRevoked && info.grants.some(({ database }) => database === 'shop')
}
