import { limitExceeded, Tally, type LimitUsage, type QuorumliteError } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/limits.ts'
import { PrincipalQuota } from './principal-quota.ts'

/** A resource that has the limits `<name>Max`, `<name>PerPrincipalMax` and `<name>PerStreamMax`. */
type Resource = 'requestBytes' | 'unreadBytes' | 'openReads'

/** The ids of a client stream and of its principal. */
export interface StreamIds {
  readonly id: number
  readonly principal: number
}

/** A stream may use this part of its own limit also when others have used up that of the node. */
const GUARANTEED_RATIO = 1 / 32
/** For resources that are not counted by database. */
const ANY_DATABASE = 0

/**
 * Counts a resource that client streams share. The limit of the node refuses only those who have
 * their fair share: it is divided equally between the principals that use the resource, and each
 * part between the databases in which that principal does.
 */
export class Quota {
  readonly #resource: Resource
  readonly #description: string
  readonly #totalMax: number
  readonly #perStreamMax: number
  readonly #perPrincipal: PrincipalQuota
  readonly #byStream = new Tally<number>()
  readonly #databasesByPrincipal = new Map<number, Tally<number>>()

  /** `description` follows an amount in error messages. */
  constructor(resource: Resource, description: string, limits: NodeLimits) {
    this.#resource = resource
    this.#description = description
    this.#totalMax = limits[`${resource}Max`]
    this.#perStreamMax = limits[`${resource}PerStreamMax`]
    this.#perPrincipal = new PrincipalQuota(`${resource}PerPrincipalMax`, description, limits)
  }

  /** Undefined while the stream is below the limits. It may then add any amount, so that no request is refused forever. */
  refusal(
    { id, principal }: StreamIds,
    database: number = ANY_DATABASE,
  ): QuorumliteError | undefined {
    const used = this.#byStream.of(id)
    if (used >= this.#perStreamMax) {
      const message = `this client has ${used} ${this.#description}`
      return limitExceeded('TOO_MANY_REQUESTS', `${this.#resource}PerStreamMax`, message)
    }
    const { total } = this.#byStream
    const hasRoom =
      total < this.#totalMax ||
      used < this.#perStreamMax * GUARANTEED_RATIO ||
      this.#isBelowShare(principal, database)
    if (hasRoom) return this.#perPrincipal.refusal(principal)
    const message = `the clients of this node have ${total} ${this.#description}`
    return limitExceeded('TOO_MANY_REQUESTS', `${this.#resource}Max`, message)
  }

  /** @throws QuorumliteError TOO_MANY_REQUESTS */
  acquire(stream: StreamIds, amount: number, database?: number): void {
    const refusal = this.refusal(stream, database)
    if (refusal) throw refusal
    this.add(stream, amount, database)
  }

  /** Counts what cannot be refused. */
  add({ id, principal }: StreamIds, amount: number, database: number = ANY_DATABASE): void {
    this.#byStream.add(id, amount)
    this.#perPrincipal.add(principal, amount)
    const databases = this.#databasesByPrincipal.get(principal) ?? new Tally()
    databases.add(database, amount)
    if (databases.total > 0) this.#databasesByPrincipal.set(principal, databases)
    else this.#databasesByPrincipal.delete(principal)
  }

  release(stream: StreamIds, amount: number, database?: number): void {
    this.add(stream, -amount, database)
  }

  usage(): LimitUsage[] {
    const { total, most } = this.#byStream
    return [
      { name: `${this.#resource}Max`, used: total, max: this.#totalMax },
      { name: `${this.#resource}PerStreamMax`, used: most, max: this.#perStreamMax },
      this.#perPrincipal.usage(),
    ]
  }

  #isBelowShare(principal: number, database: number): boolean {
    const databases = this.#databasesByPrincipal.get(principal)
    if (!databases) return true
    const ofPrincipal = this.#totalMax / this.#databasesByPrincipal.size
    return databases.of(database) < databases.shareOf(database, ofPrincipal)
  }
}
