// What the name of a migration says, in the conventions of the common tools.

/** `001`, `20240115093000`, `0.10`, `2024_01_15`; Flyway's `V1_2` and `B5`. A group like `2fa` is a word. */
const NUMBER = /^[vb]?(\d+(?:[._-]\d+(?![a-z\d]))*)/i
/** Diesel's `2024-01-15-093000`, which it orders as `20240115093000`. */
const DATE_AND_TIME = /^(\d{4})-(\d\d)-(\d\d)[-_](\d{6})/

/** The groups of digits with which the parts of a path begin. Empty if there are none. */
export function numberOf(name: string): bigint[] {
  const parts = name.split('/')
  // The folder of a Flyway file has no meaning.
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

/** `U2__users.sql`: Flyway undoes a migration with it, but for refinery it is a migration. */
export function isUndoFile(name: string): boolean {
  return /^U\d[\d._]*?__/.test(name)
}

/** Whether the `U` file belongs to the other one: a `V` file of its number, or a baseline that includes that. */
export function undoes(undo: string, other: string): boolean {
  if (!isFlywayFile(other) || isRepeatable(other)) return false
  const order = compareNumbers(numberOf(undo.slice(1)), numberOf(other))
  return other.startsWith('B') ? order <= 0 : order === 0
}

/** Flyway's `R__views.sql`, which runs again when it has changed. */
export function isRepeatable(name: string): boolean {
  return /(^|\/)R__[^/]*$/.test(name)
}

/**
 * Whether the file undoes a migration. `003_scale_down.sql` does so only beside `003_scale_up.sql`
 * or `003_scale.sql`.
 */
export function isDownFile(name: string, siblings: readonly string[]): boolean {
  if (/(^|\.)(down|undo|rollback|revert)\.(.*\.)?sql$/i.test(name)) return true
  const word = /([-_])(down|undo|rollback|revert)(?=[-_.])/i
  const ups = ['', '$1up', '$1UP'].map((up) => name.replace(word, up))
  return word.test(name) && ups.some((up) => siblings.includes(up))
}
