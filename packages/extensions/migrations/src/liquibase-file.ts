// The comments of Liquibase's formatted SQL, as its AbstractFormattedChangeLogParser reads them.

/** An author may contain spaces, and both the author and the ID may be quoted. */
const CHANGESET = /^\s*--\s*changeset\s+("[^"]+"|[^:]+):\s*("[^"]+"|\S+)(.*)/i
/** The attributes that decide whether, when or by which program a changeset runs. */
const CONDITION =
  /(context(Filter)?|dbms|labels|ignore|runAlways|runOnChange|runWith|failOnError)(?=:)/i

export function isLiquibaseFile(sql: string): boolean {
  return /^\s*--\s*liquibase\s*formatted/i.test(sql)
}

export interface Changeset {
  /** The author and the ID, separated by a colon. */
  readonly key: string
  /** The first attribute that keeps the changeset from simply running once. */
  readonly condition: string | undefined
}

export function parseChangeset(line: string): Changeset | undefined {
  const [, author, id, attributes = ''] = CHANGESET.exec(line) ?? []
  if (author === undefined) return undefined
  const key = [author, id!].map((it) => it.replace(/^"(.*)"$/, '$1')).join(':')
  return { key, condition: CONDITION.exec(attributes)?.[0] }
}
