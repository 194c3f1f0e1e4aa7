// Interprets the name of a migration file, by the conventions of the common migration tools.

/**
 * Matches the number at the start of a name: `001`, `20240115093000`, `0.10`, `2024_01_15`, or
 * Flyway's `V1_2` and `B5`. A group like `2fa` is a word, and no part of the number.
 */
const NUMBER = /^[vb]?(\d+(?:[._-]\d+(?![a-z\d]))*)/i
/** Diesel's `2024-01-15-093000`, which it orders as `20240115093000`. */
const DATE_AND_TIME = /^(\d{4})-(\d\d)-(\d\d)[-_](\d{6})/

/**
 * Returns a migration's number: the groups of digits with which the parts of its path begin. Empty
 * if there are none.
 */
export function numberOf(name: string): bigint[] {
  const parts = name.split('/')
  // Flyway orders its files by their names alone, so their directories are ignored.
  return (isFlywayFile(parts.at(-1)!) ? parts.slice(-1) : parts).flatMap((part) => {
    const digits = NUMBER.exec(part.replace(DATE_AND_TIME, '$1$2$3$4'))?.[1]
    return digits?.split(/[._-]/).map(BigInt) ?? []
  })
}

export function compareNumbers(a: readonly bigint[], b: readonly bigint[]): number {
  for (let i = 0; i < Math.max(a.length, b.length); i++) {
    const difference = (a[i] ?? 0n) - (b[i] ?? 0n)
    if (difference !== 0n) return difference < 0n ? -1 : 1
  }
  return 0
}

export function isFlywayFile(name: string): boolean {
  return /^(R|[VB]\d[\d._]*?)__/.test(name)
}

/**
 * Whether the name is like `U2__users.sql`. In Flyway such a file undoes a migration, but in
 * refinery it is a migration.
 */
export function isUndoFile(name: string): boolean {
  return /^U\d[\d._]*?__/.test(name)
}

/**
 * Whether the Flyway `U` file `undo` belongs to `other`: a `V` file with the same number, or a
 * baseline that includes that number.
 */
export function undoes(undo: string, other: string): boolean {
  if (!isFlywayFile(other) || isRepeatable(other)) return false
  const order = compareNumbers(numberOf(undo.slice(1)), numberOf(other))
  return other.startsWith('B') ? order <= 0 : order === 0
}

/**
 * Whether this is a repeatable migration of Flyway, like `R__views.sql`, which runs again when it
 * has changed.
 */
export function isRepeatable(name: string): boolean {
  return /(^|\/)R__[^/]*$/.test(name)
}

/** Whether the file is a numbered migration in a programming language. */
export function isProgram(name: string): boolean {
  return /\.(go|[cm]?[jt]s|py|rb|java|kt|rs|php)$/.test(name) && numberOf(name).length > 0
}

/**
 * Whether the file undoes a migration. `003_scale_down.sql` does so only beside `003_scale_up.sql`
 * or `003_scale.sql`.
 */
export function isDownFile(name: string, siblings: readonly string[]): boolean {
  if (/\.(up|do)\.(.*\.)?sql$/i.test(name)) return false
  if (/(^|\.)(down|downgrade|undo|rollback|revert)\.(.*\.)?sql$/i.test(name)) return true
  const word = /([-_])(down|downgrade|undo|rollback|revert)(?=[-_.])/i
  const ups = ['', '$1up', '$1Up', '$1UP', '$1upgrade'].map((up) => name.replace(word, up))
  return word.test(name) && ups.some((up) => siblings.includes(up))
}

/** The words of a name in lower case: `add` and `users` for `003_AddUsers.sql`. */
export function wordsOf(name: string): string[] {
  const text = name
    .replace(/\.sql$/i, '')
    .replaceAll(/(\p{Ll})(\p{Lu})/gu, '$1 $2')
    .toLowerCase()
    .replaceAll(/roll[ _-]back/g, 'rollback')
  return text.match(/\p{L}+/gu) ?? []
}

export function isUndoWord(word: string): boolean {
  return /^(down|downgrade|undo|rollback|revert|reverse|backout|teardown)s?$/.test(word)
}

/**
 * Whether `drizzle-kit up` turns one name into the other, as it turns `0003_users.sql` into
 * `20240115093000_users`.
 */
export function isConverted(a: string, b: string): boolean {
  const title = (name: string): string => name.replace(/^[^_]*_?/, '')
  return title(a) === `${title(b)}.sql` || title(b) === `${title(a)}.sql`
}
