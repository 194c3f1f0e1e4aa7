// The applications in the processes of the nodes. Each has the client that `open()` gives it, so its
// transactions run in its own thread, and end with its process.

import type { Client } from '@quorumlite/client'
import type { InlineNode } from '@quorumlite/node'
import type { Clock } from '@quorumlite/runtime'
import { ObservedPageCache } from '../../../support/observed-page-cache.ts'
import type { Coverage } from '../../coverage.ts'
import type { Machines } from '../cluster/machines.ts'

const TIMEOUT_MS = 6_000
const POLL_MS = 50

export interface Service {
  readonly machine: number
  readonly client: Client
  /** Its timers stand still while the process is paused, and end with it. */
  readonly clock: Clock
  /** Resolves soon after the process has ended. Its open calls never return then. */
  readonly ended: Promise<void>
  readonly hasEnded: () => boolean
}

export class Services {
  readonly #machines: Machines
  readonly #coverage: Coverage
  readonly #cachedPages: number | undefined
  /** Undefined while the client connects. */
  readonly #byNode = new Map<InlineNode, Service | undefined>()

  constructor(machines: Machines, coverage: Coverage, cachedPages: number | undefined) {
    this.#cachedPages = cachedPages
    this.#coverage = coverage
    this.#machines = machines
  }

  /** Returns the services whose process is not paused, and starts those of new processes. */
  awake(): Service[] {
    const { cluster } = this.#machines
    return cluster.running().flatMap((machine) => {
      if (!this.#machines.isAwake(machine)) return []
      const node = cluster.node(machine)
      if (!this.#byNode.has(node)) void this.#start(machine, node)
      return this.#byNode.get(node) ?? []
    })
  }

  async close(): Promise<void> {
    const services = [...this.#byNode.values()].flatMap((service) => service ?? [])
    await Promise.all(services.map(({ client, ended }) => Promise.race([client.close(), ended])))
  }

  #connect(machine: number, onMismatch: (sql: string) => void): Promise<Client> {
    const { cluster } = this.#machines
    if (this.#cachedPages === undefined) {
      return cluster.connectingEmbedded(machine, { timeoutMs: TIMEOUT_MS }, (writer) => ({
        release: () => {
          this.#coverage.count('write lock grant')
          writer.release()
        },
        avoid: (sql) => {
          onMismatch(sql)
          writer.avoid(sql)
        },
      }))
    }
    const cache = new ObservedPageCache(this.#cachedPages)
    cache.onMismatch = onMismatch
    cache.onUpdate = (update) => {
      this.#coverage.count('write lock grant')
      if (update.dropped.length > 0) this.#coverage.count('cached pages dropped')
      return update
    }
    cache.onFetched = (pages) => {
      this.#coverage.count('pages fetched')
      return pages
    }
    return cluster.connectingEmbedded(machine, { ...cache.options, timeoutMs: TIMEOUT_MS }, 'guest')
  }

  async #start(machine: number, node: InlineNode): Promise<void> {
    const { cluster } = this.#machines
    const clock = cluster.machines[machine]!.clock!
    const hasEnded = (): boolean => cluster.machines[machine]!.node !== node
    this.#byNode.set(node, undefined)
    // Nothing here can give a statement of a grant another outcome on the leader.
    const connecting = this.#connect(machine, (sql) => {
      if (!hasEnded()) this.#machines.violations.push(`a mismatch on machine ${machine}: ${sql}`)
    })
    const client = await connecting.catch(() => undefined)
    if (!client) return void this.#byNode.delete(node)
    const ended = new Promise<void>((resolve) => {
      const poll = (): void => {
        if (!hasEnded()) return void cluster.clock.setTimer(POLL_MS, poll)
        this.#byNode.delete(node)
        resolve()
      }
      poll()
    })
    this.#byNode.set(node, { machine, client, clock, ended, hasEnded })
  }
}
