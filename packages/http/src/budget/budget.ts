// The one budget of a gateway: for memory, connections, and the time of its thread.
//
// An account may use whatever is free, so many clients behind one address meet no limit of their
// own. When something runs out, the account that has the most of it gives way, level by level:
// first the principal or the strangers, then the address, then the holding.

import { systemClock } from '@quorumlite/runtime'
import type { GatewayLimits } from '../options.ts'
import { Account, type Holder } from './account.ts'
import type { ClientAddress } from './client-address.ts'
import { Turns } from './turns.ts'

/** All clients that have not shown a valid token. No principal can have this name. */
export const STRANGERS = '(strangers)'

/** The parts of the memory add up to 1, so that strangers never displace a single principal. */
const STRANGERS_PART = 1 / 4
const PRINCIPAL_PART = 3 / 4
/** When the gateway is full, strangers give way first as long as they have more than this part. */
const STRANGERS_PART_WHEN_FULL = 1 / 8

type Resource = 'bytes' | 'connections'

export class Budget {
  readonly turns: Turns = new Turns(({ path }) => path[0] === this.#strangers)
  /** The most that one principal can hold. */
  readonly principalBytesMax: number
  readonly #root: Account
  readonly #connectionsMax: number

  constructor({ memoryBytesMax, connectionsMax }: GatewayLimits) {
    this.#root = new Account('', memoryBytesMax)
    this.#connectionsMax = connectionsMax
    this.principalBytesMax = memoryBytesMax * PRINCIPAL_PART
  }

  /** What all accounts hold together. */
  get bytes(): number {
    return this.#root.bytes
  }

  /** Without a holder, the holding never gives way. The caller has to close it. */
  open(principal: string, address: ClientAddress, holder?: Holder): Holding {
    const holding = new Holding(this, holder)
    this.assign(holding, principal, address)
    return holding
  }

  assign(holding: Holding, principal: string, { networks }: ClientAddress): void {
    if (holding.isClosed) return
    const part = principal === STRANGERS ? STRANGERS_PART : PRINCIPAL_PART
    let account = this.#root.child(principal, this.#root.bytesMax * part)
    for (const network of networks) account = account.child(network)
    holding.moveTo(account)
  }

  /** Counts a new connection. If there are too many, another one is closed. */
  addConnection(holding: Holding): void {
    holding.add(0, 1)
    if (this.#root.connections <= this.#connectionsMax) return
    const victim = this.#findVictim(this.#root, 'connections', holding, 0)
    ;(victim ?? holding).evict()
  }

  /** Whether `holding` can get these bytes, after others have given way. */
  makeRoom(holding: Holding, bytes: number): boolean {
    while (!holding.isClosed) {
      const party = holding.path[0]!
      if (holding.bytes + bytes > party.bytesMax) return false
      const isPartyFull = party.bytes + bytes > party.bytesMax
      if (!isPartyFull && this.#root.bytes + bytes <= this.#root.bytesMax) return true
      const victim = this.#findVictim(isPartyFull ? party : this.#root, 'bytes', holding, bytes)
      if (!victim) return false
      victim.evict()
    }
    return false
  }

  get #strangers(): Account | undefined {
    return this.#root.children!.get(STRANGERS)
  }

  /** Undefined if the requester itself has to do without. */
  #findVictim(
    full: Account,
    resource: Resource,
    requester: Holding,
    amount: number,
  ): Holding | undefined {
    const weigh = (account: Account): number =>
      account[resource] + (requester.path.includes(account) ? amount : 0)
    const party = full === this.#root ? this.#heaviestParty(resource, weigh) : full
    let address = party
    for (let next; (next = maxBy(address, (it) => (it.children ? weigh(it) : 0)));) address = next
    const isStranger = party === this.#strangers
    // A principal that asks for too much gets a refusal, which its clients can act on. Its requests
    // are ended only if one other address, as with a token in a web page, blocks all the rest.
    const isOwn = resource === 'bytes' && !isStranger && party === requester.path[0]
    const isOther = requester.parent !== address && requester.parent !== party
    if (isOwn && !(isOther && address.bytes > party.bytes / 2)) return undefined
    const nowMs = systemClock.nowMs()
    return maxBy(address, (account) => {
      const { holder, activeAtMs, bytes, connections } = account as Holding
      if (account === requester || !holder || (isOwn && !holder.isWaiting)) return 0
      const ageMs = 1 + nowMs - activeAtMs
      if (resource === 'connections')
        return connections * (holder.isWaiting ? ageMs : 1 - 1 / (1 + ageMs))
      // A stranger that has just come may be about to show its token.
      return isStranger ? bytes * ageMs : bytes
    }) as Holding | undefined
  }

  #heaviestParty(resource: Resource, weigh: (account: Account) => number): Account {
    const strangers = this.#strangers
    const max = resource === 'bytes' ? this.#root.bytesMax : this.#connectionsMax
    if (strangers && strangers[resource] > max * STRANGERS_PART_WHEN_FULL) return strangers
    return maxBy(this.#root, weigh)!
  }
}

/** The first child with the highest weight, if that is above 0. */
function maxBy(parent: Account, weigh: (child: Account) => number): Account | undefined {
  let [heaviest, most]: [Account | undefined, number] = [undefined, 0]
  for (const child of parent.children!.values()) {
    const weight = weigh(child)
    if (weight > most) [heaviest, most] = [child, weight]
  }
  return heaviest
}

/** The account of one thing that a client makes the gateway keep. */
export class Holding extends Account {
  readonly holder: Holder | undefined
  /** When it has begun; for a connection, when its last request has ended. */
  activeAtMs: number = systemClock.nowMs()
  isClosed = false
  readonly #budget: Budget

  constructor(budget: Budget, holder: Holder | undefined) {
    super()
    this.#budget = budget
    this.holder = holder
  }

  /** Counts memory before it is taken. Returns false if there is no room for it. */
  tryHold(bytes: number): boolean {
    if (!this.#budget.makeRoom(this, bytes)) return false
    this.add(bytes, 0)
    return true
  }

  /** Counts memory that is taken already. Beyond the budget, the next `tryHold` fails. */
  count(bytes: number): void {
    if (!this.tryHold(bytes)) this.add(bytes, 0)
  }

  release(bytes: number): void {
    this.add(-bytes, 0)
  }

  evict(): void {
    this.close()
    this.holder?.giveWay()
  }

  /** Releases all that it holds. Idempotent. */
  close(): void {
    this.isClosed = true
    this.moveTo(undefined)
  }
}
