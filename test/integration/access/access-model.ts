// What an administrator has asked for, by the rules of docs/reference/security.md. The model knows
// tables and columns as objects, and nothing of catalogs, ids or masks.

/** No access, reading, and reading and writing. */
export type Level = 0 | 1 | 2

export class Securable {
  name: string
  /** The role from the last grant that has named it. */
  granted: Level = 0
  isRevoked = false
  isReadOnly = false
  /** A restore has brought it back after it was dropped. */
  hasReturned = false

  constructor(name: string) {
    this.name = name
  }

  get limit(): Level {
    return this.isRevoked ? 0 : this.isReadOnly ? 1 : 2
  }
}

export class Table extends Securable {
  columns: Securable[] = []
  /** The role from the last grant on all tables. */
  inBulk: Level = 0
}

const ROLE_LEVELS = { none: 0, read: 1, 'write-data': 2, write: 2 } as const

export type Backup = { table: Table; name: string; columns: [Securable, string][] }[]

export class AccessModel {
  role: keyof typeof ROLE_LEVELS = 'none'
  tables: Table[] = []
  /** The objects that have ever been revoked or made read-only. */
  readonly #limited = new Set<Securable>()

  get hasRevocations(): boolean {
    return this.#existing().some((it) => it.limit < 2)
  }

  /** The level on the table itself, which its columns get unless they have their own. */
  tableLevel(table: Table): number {
    const unnamed = Math.max(ROLE_LEVELS[this.role], table.inBulk)
    return Math.min(table.limit, Math.max(table.granted, Math.min(unnamed, this.#doubt(table))))
  }

  columnLevel(table: Table, column: Securable): number {
    const broader = Math.min(this.tableLevel(table), this.#doubt(column))
    return Math.min(column.limit, Math.max(column.granted, broader))
  }

  mayDelete(table: Table): boolean {
    return this.tableLevel(table) === 2 && table.columns.every((it) => it.limit === 2)
  }

  grantRole(role: AccessModel['role']): void {
    this.role = role
    if (role !== 'write') return
    for (const object of this.#limited) object.isRevoked = object.isReadOnly = false
  }

  grantAllTables(level: Level): void {
    for (const table of this.tables) table.inBulk = level
  }

  grant(table: Table, column: Securable | undefined, level: Level): void {
    const broader = Math.max(ROLE_LEVELS[this.role], table.inBulk, column ? table.granted : 0)
    const object = column ?? table
    object.granted = level
    object.isRevoked = false
    object.isReadOnly = level === 1 && (object.isReadOnly || broader === 2)
    this.#limited.add(object)
    if (!column) table.inBulk = 0
  }

  revoke(table: Table, column: Securable | undefined): void {
    const object = column ?? table
    object.isRevoked = true
    this.#limited.add(object)
    this.endGrants(object)
  }

  revokeDatabase(): void {
    this.role = 'none'
    for (const table of this.tables) this.endGrants(table)
  }

  endGrants(object: Securable): void {
    object.granted = 0
    if (!(object instanceof Table)) return
    object.inBulk = 0
    for (const column of object.columns) column.granted = 0
  }

  backUp(): Backup {
    return this.tables.map((table) => ({
      table,
      name: table.name,
      columns: table.columns.map((it) => [it, it.name]),
    }))
  }

  restore(backup: Backup): void {
    const current = new Set(this.#existing())
    this.tables = backup.map(({ table, name, columns }) => {
      table.name = name
      table.hasReturned ||= !current.has(table)
      table.columns = columns.map(([column, columnName]) => {
        column.name = columnName
        column.hasReturned ||= current.has(table) && !current.has(column)
        return column
      })
      return table
    })
  }

  #existing(): Securable[] {
    return this.tables.flatMap((table) => [table, ...table.columns])
  }

  /** What has returned may hold the data of a revoked object that is gone. */
  #doubt({ hasReturned }: Securable): number {
    const gone = hasReturned ? this.#limited.difference(new Set(this.#existing())) : []
    return Math.min(2, ...[...gone].map(({ limit }) => limit))
  }
}
