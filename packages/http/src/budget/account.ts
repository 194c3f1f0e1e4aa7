// The accounts of a gateway's budget form a tree:
//
//   gateway -> a principal, or all strangers -> an address -> a holding
//
// A holding is one thing that a client makes the gateway keep: a connection, a request with its
// response, or a stream between two requests. Each account has the sums of those below it.

/** What a holding stands for. */
export interface Holder {
  /** Whether only its client can move it on: it is idle, or waits for the client to send or to read. */
  readonly isWaiting: boolean
  /** Ends it, because others need its room. */
  giveWay(): void
}

export class Account {
  bytes = 0
  connections = 0
  readonly bytesMax: number
  /** In the order of their arrival. A holding is its own key. */
  readonly children: Map<string | Account, Account> | undefined
  /** From the principal or the strangers down to this account. Empty for the gateway. */
  path: readonly Account[] = []
  parent: Account | undefined
  /** The time that it may still use before the next account of its parent gets a turn. */
  creditMs = 0
  /** Of a principal or the strangers: it gets no turn before this time. */
  restsUntilMs = 0
  readonly #key: string | Account

  /** Without a name, the account is a holding. */
  constructor(name?: string, bytesMax: number = Infinity) {
    this.#key = name ?? this
    this.children = name === undefined ? undefined : new Map()
    this.bytesMax = bytesMax
  }

  /** Creates the child if it is missing. It is removed with its last holding. */
  child(name: string, bytesMax?: number): Account {
    let child = this.children!.get(name)
    if (!child) (child = new Account(name, bytesMax)).moveTo(this)
    return child
  }

  /** Without a parent, the account leaves the tree. */
  moveTo(parent: Account | undefined): void {
    const former = this.parent
    if (parent === former) return
    this.parent = parent
    if (parent) {
      this.path = [...parent.path, this]
      parent.children!.set(this.#key, this)
      parent.add(this.bytes, this.connections)
    }
    if (!former) return
    former.add(-this.bytes, -this.connections)
    former.children!.delete(this.#key)
    if (former.children!.size === 0) former.moveTo(undefined)
  }

  add(bytes: number, connections: number): void {
    this.bytes += bytes
    this.connections += connections
    this.parent?.add(bytes, connections)
  }
}
