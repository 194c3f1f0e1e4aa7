import type { PrincipalInfo, RevocationInfo, TableGrantInfo } from '@quorumlite/cluster'
import { table } from '../../rendering/table-layout.ts'

/** The last three are left out if they are empty. */
const HEADINGS = ['principal', 'role', 'database', 'table', 'columns', 'audit']

/** Returns a table of the principals' effective access. */
export function describeAccess(principals: readonly PrincipalInfo[]): string {
  const rows = principals.flatMap(toRows)
  const shown = HEADINGS.map((_, i) => i < 3 || rows.some((row) => row[i]))
  const isShown = (_: string, i: number): boolean => shown[i]!
  return table(
    HEADINGS.filter(isShown),
    rows.map((row) => row.filter(isShown)),
  )
}

function toRows({
  name,
  grants,
  tableGrants = [],
  revocations = [],
  audit,
}: PrincipalInfo): string[][] {
  const rows = [
    ...grants.map(({ role, database }) => [role, database, '', '']),
    ...tableGrants.map(toGrantRow),
    ...revocations.map(toRevocationRow),
  ]
  return (rows.length > 0 ? rows : [['none', '', '', '']]).map((row) => [
    name,
    ...row,
    audit ? 'on' : '',
  ])
}

function toGrantRow(grant: TableGrantInfo): string[] {
  const role = grant.role === 'write' && grant.wholeTable ? 'write, with delete' : grant.role
  const columns = [...grant.columns, ...(grant.futureColumns ? ['(future columns)'] : [])]
  return [role, grant.database, grant.table, columns.join(', ')]
}

function toRevocationRow(revocation: RevocationInfo): string[] {
  const { role, inherited, database, columns = [] } = revocation
  const what = `${role === 'write' ? 'write ' : ''}revoked${inherited ? ' (inherited)' : ''}`
  return [what, database, revocation.table, columns.join(', ')]
}
