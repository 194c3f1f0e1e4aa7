import type { DroppedPermission } from '@quorumlite/cluster'
import { printable } from '../output.ts'

const DROPPED_ADVICE =
  "The new content lacks the objects of the dropped permissions, or does not identify them. Check the result with 'quorumlite principals', and repeat a grant or revocation when its object exists again."
const WITHHELD_ADVICE =
  'To give access back, check which columns have the revoked data, revoke those, and then grant the table or the other columns by name. In a table that has kept its name, columns with a revoked or a new name stay revoked until a grant names them.'

/** Returns the lines that say which permissions a restore or a load has changed. */
export function describeDroppedPermissions(dropped: readonly DroppedPermission[] = []): string[] {
  const lines = dropped.map(({ principal, kind, role, table, columns }) => {
    const object = printable(columns ? `${table} (${columns.join(', ')})` : table)
    if (kind === 'grant') return `dropped the grant of ${role} on ${object} to ${principal}`
    if (kind === 'revocation')
      return `dropped the revocation of ${role} on ${object} from ${principal}`
    return `revoked ${role} on ${columns ? '' : 'all of '}${object} from ${principal}, because it was not identified and may contain revoked data`
  })
  if (dropped.some(({ kind }) => kind !== 'access')) lines.push(DROPPED_ADVICE)
  if (dropped.some(({ kind }) => kind === 'access')) lines.push(WITHHELD_ADVICE)
  return lines
}
