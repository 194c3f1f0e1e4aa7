import {
  ACCESS_ROLES,
  type AccessChange,
  type AccessChanges,
  type AccessList,
  GRANT_SCOPES,
  JOIN_PRINCIPAL,
  TABLE_ROLES,
} from '@quorumlite/wire'
import * as fc from 'fast-check'
import type { Arbitrary } from 'fast-check'
import { bytesOf, list, natural, oneOf, text } from './fields.ts'

const grant = { database: text, role: fc.constantFrom(...ACCESS_ROLES) }
const description = {
  id: text,
  principal: fc.oneof(text, fc.constant(JOIN_PRINCIPAL)),
  createdAtMs: natural,
  expiresAtMs: natural,
}

const part = {
  id: fc.stringMatching(/^[0-9a-f]{12}$/),
  mask: fc.stringMatching(/^[0-9a-f]{1,32}$/),
}
const nonce = fc.stringMatching(/^[0-9a-f]{16}$/)
const tableRole = fc.constantFrom(...TABLE_ROLES)
const scope = fc.constantFrom(...GRANT_SCOPES)
const some = <T>(item: Arbitrary<T>): Arbitrary<T[]> =>
  fc.array(item, { minLength: 1, maxLength: 3 })
const tableAccess = {
  principal: text,
  database: text,
  parts: list(fc.record(part)),
  obsolete: list(text),
  table: text,
  columns: text,
  nonce,
}
const principal = { id: natural, name: text, grants: list(fc.record(grant)) }
export const principalState = fc.oneof(
  fc.record(principal),
  fc.record({
    ...principal,
    tableGrants: fc.array(fc.record({ database: text, role: tableRole, nonce, ...part }), {
      minLength: 1,
      maxLength: 3,
    }),
    audit: fc.constant(true),
  }),
  fc.record({
    ...principal,
    limitedGrants: some(fc.record(grant)),
    tableGrants: some(fc.record({ database: text, role: tableRole, nonce, scope, ...part })),
    revocations: some(fc.record({ database: text, role: tableRole, ...part })),
    feedKeys: some(fc.record({ database: text, key: fc.stringMatching(/^[0-9a-f]{32}$/) })),
  }),
)
const token = { ...description, storedKey: bytesOf(32), serverKey: bytesOf(32) }
export const tokenState = fc.oneof(
  fc.record(token),
  fc.record({ ...token, claimedBy: fc.string({ minLength: 1 }) }),
)
export const sessionOwner = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER })

export const accessChange: Arbitrary<AccessChange> = oneOf<AccessChanges>({
  grant: fc.record({ ...grant, principal: text }),
  revokeGrant: fc.record({ principal: text, database: text }),
  removePrincipal: fc.record({ principal: text }),
  grantTable: fc.oneof(
    fc.record({ ...tableAccess, role: tableRole }),
    fc.record({ ...tableAccess, role: tableRole, scope, inherited: some(fc.record(part)) }),
  ),
  revokeTable: fc.record({ ...tableAccess, role: text }),
  setAudit: fc.record({ principal: text, audit: fc.boolean() }),
  claimToken: fc.record({ id: text, peer: text }),
  createToken: tokenState,
  revokeToken: fc.record({ id: text }),
})

export const accessList: Arbitrary<AccessList> = fc.record({
  principals: list(principalState),
  tokens: list(fc.record(description)),
})
