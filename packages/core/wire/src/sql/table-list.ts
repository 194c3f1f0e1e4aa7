// Encodes the names of the tables that a commit has written as one string, which costs less in each
// commit than an array. NUL can separate the names, because no name contains one.

import { foldName } from '../browser/quoting.ts'

/**
 * Table names, each followed by a NUL. Undefined means that anything may have changed: any table,
 * the schema or the database header.
 */
export type TableList = string | undefined

/**
 * The maximum length of a list in UTF-16 code units. A longer one is replaced by undefined, because
 * the log entry and each node's commit history would have to hold it.
 */
export const TABLE_LIST_UNITS_MAX = 4_096

export function toTableList(names: Iterable<string>): string {
  let list = ''
  for (const name of names) list += `${name}\0`
  return list
}

export function fromTableList(list: string): string[] {
  return list.split('\0').slice(0, -1)
}

/** Returns the list for a commit that combines the effects of two commits. */
export function uniteTableLists(a: TableList, b: TableList): TableList {
  if (a === b) return a
  if (a === undefined || b === undefined) return undefined
  const united = toTableList(new Set(fromTableList(a + b)))
  return united.length > TABLE_LIST_UNITS_MAX ? undefined : united
}

/** Whether a query may depend on a written table. `read` is undefined if its tables are not known. */
export function mayReadWritten(read: readonly string[] | undefined, written: TableList): boolean {
  if (written === undefined) return true
  // A query without tables serves as a barrier for all earlier writes.
  if (!read?.length) return true
  const names = fromTableList(written).map(foldName)
  return read.some((table) => names.includes(foldName(table)))
}
