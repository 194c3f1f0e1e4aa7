import { limitExceeded, Tally, type LimitUsage, type QuorumliteError } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/limits.ts'

type PrincipalLimit = Extract<keyof NodeLimits, `${string}PerPrincipalMax`>

/** The id of the holders of the cluster secret. They have no such limits: they are members, or have to act in an emergency. */
export const UNLIMITED_PRINCIPAL = 0

/** Counts a resource for each principal, across all its clients. */
export class PrincipalQuota {
  readonly #limit: PrincipalLimit
  readonly #description: string
  readonly #max: number
  readonly #used = new Tally<number>()

  /** `description` follows an amount in error messages. */
  constructor(limit: PrincipalLimit, description: string, limits: NodeLimits) {
    this.#limit = limit
    this.#description = description
    this.#max = limits[limit]
  }

  usedBy(principal: number): number {
    return this.#used.of(principal)
  }

  /** Undefined while the principal is below the limit. `correction` is added to what this quota has counted. */
  refusal(principal: number, correction: number = 0): QuorumliteError | undefined {
    if (principal === UNLIMITED_PRINCIPAL) return undefined
    const used = this.#used.of(principal) + correction
    if (used < this.#max) return undefined
    const message = `the clients of this principal have ${used} ${this.#description}`
    const hint = 'Use fewer at a time, or give each service a principal of its own.'
    return limitExceeded('TOO_MANY_REQUESTS', this.#limit, message, { hint })
  }

  /** Adds one. @throws QuorumliteError TOO_MANY_REQUESTS */
  acquire(principal: number): void {
    const refusal = this.refusal(principal)
    if (refusal) throw refusal
    this.add(principal, 1)
  }

  add(principal: number, amount: number): void {
    if (principal !== UNLIMITED_PRINCIPAL) this.#used.add(principal, amount)
  }

  release(principal: number, amount: number = 1): void {
    this.add(principal, -amount)
  }

  usage(): LimitUsage {
    return { name: this.#limit, used: this.#used.most, max: this.#max }
  }
}
