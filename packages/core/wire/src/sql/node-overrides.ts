// A node refuses some schema changes. A caller that wants one says so with a pragma, which holds
// for the rest of its SQL text, or if it stands alone, until it is set again or the transaction ends:
// docs/reference/pragmas.md#overriding-a-refusal

import { QuorumliteError } from '../errors.ts'

export const NODE_OVERRIDES = ['allow-loss'] as const

export type NodeOverride = (typeof NODE_OVERRIDES)[number]

const PRAGMA = /^\s*pragma\s+quorumlite_overrides\s*=\s*'([^']*)'\s*(?:;|$)/i

export function isNodeOverride(value: unknown): value is NodeOverride {
  return NODE_OVERRIDES.includes(value as NodeOverride)
}

/** Returns the pragma, which must begin its SQL text. */
export function overridesPragma(overrides: readonly NodeOverride[]): string {
  return `PRAGMA quorumlite_overrides = '${overrides.join()}'`
}

/** The end of a refusal's hint. A migrator replaces it with the way to override for one migration. */
export function overrideAdvice(override: NodeOverride): string {
  return `run ${overridesPragma([override])} first, in the same transaction (for an ORM's migration, see docs/reference/orms.md#overriding-a-refusal)`
}

/**
 * Splits a text that begins with the pragma. Returns undefined for any other text.
 *
 * @throws QuorumliteError INVALID_ARGUMENT for an unknown override
 */
export function parseOverridesPragma(
  sql: string,
): { readonly overrides: readonly NodeOverride[]; readonly rest: string } | undefined {
  const [pragma, list] = PRAGMA.exec(sql) ?? []
  if (pragma === undefined) return undefined
  const overrides: string[] = list!.match(/[^\s,]+/g) ?? []
  if (overrides.every(isNodeOverride)) return { overrides, rest: sql.slice(pragma.length) }
  const message = `PRAGMA quorumlite_overrides accepts only ${NODE_OVERRIDES.join(', ')}`
  throw new QuorumliteError('INVALID_ARGUMENT', message)
}
