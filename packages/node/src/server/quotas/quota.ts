import { limitExceeded, type LimitUsage, type QuorumliteError } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/limits.ts'

/** A resource that has the limits `<name>Max` and `<name>PerStreamMax`. */
type Resource = 'requestBytes' | 'unreadBytes' | 'openReads'

/** A stream may use this part of its own limit also when others have used up that of the node. */
const GUARANTEED_RATIO = 1 / 32

/** Counts a resource that client streams share, for each stream and for the node. */
export class Quota {
  readonly #resource: Resource
  readonly #description: string
  readonly #totalMax: number
  readonly #perStreamMax: number
  readonly #byStream = new Map<number, number>()
  #total = 0

  /** `description` follows an amount in error messages. */
  constructor(resource: Resource, description: string, limits: NodeLimits) {
    this.#resource = resource
    this.#description = description
    this.#totalMax = limits[`${resource}Max`]
    this.#perStreamMax = limits[`${resource}PerStreamMax`]
  }

  /** Undefined while the stream is below the limits. It may then add any amount, so that no request is refused forever. */
  refusal(stream: number): QuorumliteError | undefined {
    const used = this.#byStream.get(stream) ?? 0
    if (used >= this.#perStreamMax) {
      const message = `this client has ${used} ${this.#description}`
      return limitExceeded('TOO_MANY_REQUESTS', `${this.#resource}PerStreamMax`, message)
    }
    if (this.#total < this.#totalMax || used < this.#perStreamMax * GUARANTEED_RATIO)
      return undefined
    const message = `the clients of this node have ${this.#total} ${this.#description}`
    return limitExceeded('TOO_MANY_REQUESTS', `${this.#resource}Max`, message)
  }

  /** @throws QuorumliteError TOO_MANY_REQUESTS */
  acquire(stream: number, amount: number): void {
    const refusal = this.refusal(stream)
    if (refusal) throw refusal
    this.add(stream, amount)
  }

  /** Counts what cannot be refused. */
  add(stream: number, amount: number): void {
    const used = (this.#byStream.get(stream) ?? 0) + amount
    if (used > 0) this.#byStream.set(stream, used)
    else this.#byStream.delete(stream)
    this.#total += amount
  }

  release(stream: number, amount: number): void {
    this.add(stream, -amount)
  }

  usage(): LimitUsage[] {
    const most = [...this.#byStream.values()].reduce((a, b) => Math.max(a, b), 0)
    return [
      { name: `${this.#resource}Max`, used: this.#total, max: this.#totalMax },
      { name: `${this.#resource}PerStreamMax`, used: most, max: this.#perStreamMax },
    ]
  }
}
