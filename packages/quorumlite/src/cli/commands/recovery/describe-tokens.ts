import type { TokenDescription } from '@quorumlite/wire'
import { table } from '../../shell/rendering/table-layout.ts'

export const KEEP_TOKENS_HELP = 'tokens stay valid, also those that were revoked since'

/**
 * Lists the tokens of a backup or a survivor, and says what becomes of them. Empty if there are
 * none, unless the operator expects some.
 */
export function describeTokens(tokens: readonly TokenDescription[], areKept: boolean): string[] {
  if (tokens.length === 0) return areKept ? ['This state has no tokens, so none are kept.'] : []
  const rows = tokens.map(({ id, principal, createdAtMs }) => [
    id,
    principal,
    new Date(createdAtMs).toISOString(),
  ])
  return [
    areKept
      ? 'These tokens are valid afterwards, ALSO IF THEY WERE REVOKED since. Revoke those again:'
      : 'These tokens are not valid afterwards, because they may have been revoked since. Create new ones, or give --keep-tokens:',
    table(['token', 'principal', 'created'], rows),
  ]
}
