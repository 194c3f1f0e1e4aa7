import { expect, test } from 'vitest'
import { RequestClaims } from '../../../../packages/core/node/src/replica/state-machine/request-claims.ts'

test('the first claim of an ID wins, and may be repeated', () => {
  const claims = new RequestClaims()
  const [first, second] = [1, 2].map((nonce) => ({ token: 't', id: 'a', nonce }))
  for (const claim of [first!, second!, first!]) claims.add(claim)
  expect([claims.isTaken(first!), claims.isTaken(second!)]).toEqual([false, true])
  expect(claims.isTaken({ ...second!, token: 'other' })).toBe(false)
})

test('the oldest IDs and tokens are forgotten, in the same order after a snapshot', () => {
  const whole = new RequestClaims()
  let restored = new RequestClaims()
  for (let i = 0; i < 600; i++) {
    const claim = { token: i % 2 === 0 ? 'busy' : `token ${i}`, id: `${i}`, nonce: i }
    for (const claims of [whole, restored]) claims.add(claim)
    if (i % 50 === 0) restored = RequestClaims.decode(restored.encode())
  }
  expect(restored.encode()).toEqual(whole.encode())
  const byToken = Map.groupBy(whole.encode(), ({ token }) => token)
  expect([byToken.size, byToken.has('token 1'), byToken.has('token 599')]).toEqual([
    256,
    false,
    true,
  ])
  expect(byToken.get('busy')!.map(({ nonce }) => nonce)).toEqual(
    Array.from({ length: 128 }, (_, i) => 344 + 2 * i),
  )
})
