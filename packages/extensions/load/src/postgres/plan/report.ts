import { QuorumliteError } from '@quorumlite/wire'

/** Something that is not the same after the import. */
export interface PostgresFinding {
  /**
   * - `lost-constraint`: the target would accept data that PostgreSQL rejects. It stops the import
   *   unless `allowLostConstraints` is set.
   * - `lossy-cast`: a cast changes values. It stops the import unless `allowLossyCasts` is set.
   * - `not-translated`: the target lacks the object.
   * - `difference`: the target has the object, but it behaves differently.
   */
  readonly kind: 'lost-constraint' | 'lossy-cast' | 'not-translated' | 'difference'
  /** The object in the source, such as `orders.total` or `trigger audit on orders`. */
  readonly object: string
  readonly message: string
}

const LISTED_MAX = 20

export class Report {
  readonly #findings = new Map<string, PostgresFinding>()

  get findings(): PostgresFinding[] {
    return [...this.#findings.values()]
  }

  add(kind: PostgresFinding['kind'], object: string, message: string): void {
    this.#findings.set(`${object}\0${message}`, { kind, object, message })
  }
}

/** @throws QuorumliteError LOSSY_IMPORT if a finding is a loss that the options do not allow */
export function refuseLosses(
  findings: readonly PostgresFinding[],
  allowed: {
    readonly allowLostConstraints?: boolean | undefined
    readonly allowLossyCasts?: boolean | undefined
  },
): void {
  const constraints = findings.filter(
    (it) => it.kind === 'lost-constraint' && !allowed.allowLostConstraints,
  )
  const casts = findings.filter((it) => it.kind === 'lossy-cast' && !allowed.allowLossyCasts)
  const losses = [...casts, ...constraints]
  if (losses.length === 0) return
  const lines = losses.slice(0, LISTED_MAX).map(({ object, message }) => `  ${object}: ${message}`)
  if (losses.length > LISTED_MAX)
    lines.push(`  and ${losses.length - LISTED_MAX} more, which --dry-run lists`)
  const effects = [
    casts.length > 0 && 'change values',
    constraints.length > 0 && 'lose constraints',
  ]
  const hints = [
    casts.length > 0 &&
      'Remove the cast, or accept the changed values with --allow-lossy-casts (allowLossyCasts).',
    constraints.length > 0 &&
      'To import without these constraints, and enforce them in your application, pass --allow-lost-constraints (allowLostConstraints).',
  ]
  const message = `the import would ${effects.filter(Boolean).join(' and ')}:\n${lines.join('\n')}`
  throw new QuorumliteError('LOSSY_IMPORT', message, { hint: hints.filter(Boolean).join(' ') })
}
