import {
  ACCESS_ROLES,
  type AccessChange,
  type AccessChanges,
  type AccessList,
  JOIN_PRINCIPAL,
} from '@quorumlite/wire'
import fc, { type Arbitrary } from 'fast-check'
import { bytesOf, list, natural, oneOf, text } from './fields.ts'

const grant = { database: text, role: fc.constantFrom(...ACCESS_ROLES) }
const description = {
  id: text,
  principal: fc.oneof(text, fc.constant(JOIN_PRINCIPAL)),
  createdAtMs: natural,
  expiresAtMs: natural,
}

export const principalState = fc.record({ id: natural, name: text, grants: list(fc.record(grant)) })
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
  claimToken: fc.record({ id: text, peer: text }),
  createToken: tokenState,
  revokeToken: fc.record({ id: text }),
})

export const accessList: Arbitrary<AccessList> = fc.record({
  principals: list(principalState),
  tokens: list(fc.record(description)),
})
