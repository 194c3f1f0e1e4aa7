import { quoteName } from '@quorumlite/wire'
import type { RangeVar } from 'libpg-query'
import { labelOf, type Relation } from '../source/relations.ts'
import { Names } from '../sql/names.ts'
import { type Readable, selectIn, toReadable, translateSelect } from '../sql/select.ts'
import { attempt, parseStatement, unsupported, Untranslatable } from '../sql/term.ts'
import { columnsOf } from './columns.ts'
import { type Definition, idOf, lacks, type Planning, type Table } from './planning.ts'

/** Returns the views that can be translated, each after those that it reads. */
export async function planViews(
  planning: Planning,
  tables: readonly Table[],
  views: ReadonlyMap<Relation, string>,
): Promise<Definition[]> {
  const { snapshot, catalog, report } = planning
  const definitions: Definition[] = []
  const byName = new Map(catalog.selected.map((it) => [`${it.schema}\0${it.name}`, it]))
  const readables = new Map<Relation, Readable | undefined>(
    tables.map(({ source, name, columns }) => [
      source,
      { name, columns: new Map(columns.map((it) => [it.source.name, it])) },
    ]),
  )

  async function relation({ schemaname, relname, inh }: RangeVar): Promise<Readable> {
    const found = byName.get(`${schemaname}\0${relname}`)
    if (found?.heirs.apart.length && inh) unsupported('a query that includes inheriting tables')
    if (found?.heirs.merged.length && !inh) unsupported('ONLY on a table with merged rows')
    return (found && (await planView(found))) ?? unsupported(`${relname}, which is not imported`)
  }

  async function planView(view: Relation): Promise<Readable | undefined> {
    const name = views.get(view)
    if (name === undefined || readables.has(view)) return readables.get(view)
    readables.set(view, undefined)
    const [object, id] = [`view ${labelOf(view)}`, idOf(name, 'view')]
    const query = await attempt(() =>
      translateSelect(selectIn(parseStatement(view.definition!)), {
        snapshot,
        catalog,
        usage: 'view',
        aliases: new Names(),
        relation,
        column: (names) => unsupported(`the reference to ${names.join('.')}`),
        warn: (difference) => report.add('difference', object, difference),
      }),
    )
    const problem = query instanceof Untranslatable ? lacks(query) : planning.divergences.get(id)
    if (query instanceof Untranslatable || problem !== undefined) {
      report.add('not-translated', object, problem!)
      return undefined
    }
    const names = new Names()
    const sourceNames = columnsOf(planning, view).map((it) => it.name)
    const columns = query.columns.map(({ storage }, i) => ({
      name: names.claim(sourceNames[i]!),
      storage,
    }))
    const list = columns.map((it) => quoteName(it.name)).join(', ')
    definitions.push({ id, sql: `CREATE VIEW ${quoteName(name)} (${list}) AS\n  ${query.sql}` })
    report.add('difference', object, 'Views are read-only.')
    readables.set(view, toReadable(name, { ...query, columns, sourceNames }))
    return readables.get(view)
  }

  for (const view of views.keys()) await planView(view)
  return definitions
}
