import { QuorumliteError } from '@quorumlite/wire'

/** Something that is not the same after the import. */
export interface PostgresFinding {
  /**
   * - `lost-data`: the target would lack rows or values that the selected tables have in PostgreSQL.
   *   It stops the import unless `allowLostData` is set.
   * - `lost-constraint`: the target would accept a write that PostgreSQL rejects, or lack a value that
   *   PostgreSQL derives from it. It stops the import unless `allowLostConstraints` is set.
   * - `lossy-cast`: a cast changes values. It stops the import unless `allowLossyCasts` is set.
   * - `not-translated`: the target lacks the object.
   * - `difference`: the target has the object, but it behaves differently.
   */
  readonly kind: 'lost-data' | 'lost-constraint' | 'lossy-cast' | 'not-translated' | 'difference'
  /** The object in the source, such as `orders.total` or `trigger audit on orders`. */
  readonly object: string
  readonly message: string
}

/** The kinds of findings that stop an import, unless their option is set. */
const LOSSES = [
  { kind: 'lost-data', option: 'allowLostData', effect: 'lose data' },
  { kind: 'lossy-cast', option: 'allowLossyCasts', effect: 'change values' },
  { kind: 'lost-constraint', option: 'allowLostConstraints', effect: 'lose constraints' },
] as const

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
  allowed: { readonly [Option in (typeof LOSSES)[number]['option']]?: boolean | undefined },
): void {
  const losses = LOSSES.filter(
    ({ kind, option }) => !allowed[option] && findings.some((it) => it.kind === kind),
  )
  if (losses.length === 0) return
  const flagOf = (option: string): string => `--${option.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}`
  const lines = losses.flatMap(({ kind, option }) => [
    `  ${flagOf(option)}:`,
    ...findings.filter((it) => it.kind === kind).map((it) => `    ${it.object}: ${it.message}`),
  ])
  const effects = losses.map(({ effect }) => effect).join(' and ')
  const options = losses.map(({ option }) => option)
  throw new QuorumliteError('LOSSY_IMPORT', `the import would ${effects}:\n${lines.join('\n')}`, {
    hint: `Remove the causes, or accept all of these losses with ${options.map(flagOf).join(' ')} (${options.join(', ')}).`,
  })
}
