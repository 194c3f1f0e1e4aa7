import type { RequestClaim } from '@quorumlite/wire'

/** A browser resends a request immediately, so only the latest IDs matter. */
const CLAIMS_PER_TOKEN_MAX = 128
const TOKENS_MAX = 256

/**
 * The IDs of the HTTP requests that gateways have begun to run. The first claim of an ID wins, so a
 * request that is resent to another gateway does not run again.
 */
export class RequestClaims {
  /** The nonces by token and ID. The token with the latest claim is last. */
  readonly #byToken = new Map<string, Map<string, number>>()

  static decode(claims: readonly RequestClaim[] = []): RequestClaims {
    const table = new RequestClaims()
    for (const claim of claims) table.add(claim)
    return table
  }

  encode(): RequestClaim[] {
    return [...this.#byToken].flatMap(([token, nonces]) =>
      Array.from(nonces, ([id, nonce]) => ({ token, id, nonce })),
    )
  }

  /** Whether another claim has taken the ID. A claim that the driver repeats has the same nonce. */
  isTaken({ token, id, nonce }: RequestClaim): boolean {
    return (this.#byToken.get(token)?.get(id) ?? nonce) !== nonce
  }

  add({ token, id, nonce }: RequestClaim): void {
    const nonces = this.#byToken.get(token) ?? new Map<string, number>()
    if (nonces.has(id)) return
    nonces.set(id, nonce)
    this.#byToken.delete(token)
    this.#byToken.set(token, nonces)
    dropOldest(nonces, CLAIMS_PER_TOKEN_MAX)
    dropOldest(this.#byToken, TOKENS_MAX)
  }
}

function dropOldest(map: Map<string, unknown>, sizeMax: number): void {
  if (map.size > sizeMax) map.delete(map.keys().next().value!)
}
