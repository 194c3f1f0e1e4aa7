// Names of tables as one string, which costs less than an array in each commit. No name has a NUL.

/** A NUL follows each name. Undefined stands for all tables, the schema and the header. */
export type TableList = string | undefined

/** A commit with a longer list has none: the log entry, and each node's history, would hold it. */
export const TABLE_LIST_UNITS_MAX = 4_096

export function toTableList(names: Iterable<string>): string {
  let list = ''
  for (const name of names) list += `${name}\0`
  return list
}

export function fromTableList(list: string): string[] {
  return list.split('\0').slice(0, -1)
}

/** The list of a commit that has the effects of both. */
export function uniteTableLists(a: TableList, b: TableList): TableList {
  if (a === b) return a
  if (a === undefined || b === undefined) return undefined
  const united = toTableList(new Set(fromTableList(a + b)))
  return united.length > TABLE_LIST_UNITS_MAX ? undefined : united
}
