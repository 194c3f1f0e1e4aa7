import type { DroppedPermission } from '@quorumlite/cluster'
import { printable } from '../output.ts'

/** Returns the lines that name the grants and revocations which a restore or a load has ended. */
export function describeDroppedPermissions(dropped: readonly DroppedPermission[] = []): string[] {
  const lines = dropped.map(({ principal, kind, role, table, columns }) => {
    const object = printable(columns ? `${table} (${columns.join(', ')})` : table)
    return kind === 'grant'
      ? `dropped the grant of ${role} on ${object} to ${principal}`
      : `dropped the revocation of ${role} on ${object} from ${principal}`
  })
  const advice =
    "The new content lacks these objects, or does not identify them. Check the result with 'quorumlite principals', and repeat a grant or revocation when its object exists again."
  return lines.length > 0 ? [...lines, advice] : []
}
