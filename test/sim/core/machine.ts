import type { Message } from '@quorumlite/raft'
import type { SimulatedNode } from './simulated-node.ts'

/** Events of one process. They are dropped when the process has ended. */
export type Work = 'tick' | 'work' | 'written' | 'applied' | 'resume'

export interface Delivery {
  readonly kind: 'deliver'
  readonly message: Message
  readonly sentAtMs: number
  readonly isRepeat: boolean
}

export type Event =
  | { readonly kind: Work; readonly machine: Machine; readonly incarnation: number }
  | Delivery
  | { readonly kind: 'call'; readonly act: () => void }

/** A simulated node and the state of its process. */
export class Machine {
  readonly node: SimulatedNode
  readonly tickMs: number
  /** Number of its current process: events of earlier ones are dropped. */
  incarnation = 1
  isUp = true
  isPaused = false
  /** Its disk is lost, and its id is never used again. */
  isLost = false
  /** When its disk was last restored to an earlier point. */
  restoredAtMs: number = -Infinity
  isWorkPlanned = false
  isWriting = false
  isApplying = false
  /** Events that were due during a pause. */
  readonly deferred: Event[] = []
  /** Factor for the duration of disk writes. */
  diskFactor = 1

  constructor(node: SimulatedNode, tickMs: number) {
    this.node = node
    this.tickMs = tickMs
  }

  get id(): number {
    return this.node.id
  }

  get isRunning(): boolean {
    return this.isUp && !this.isPaused
  }

  /** Ends the process and drops its events. */
  stop(): void {
    this.incarnation++
    this.isUp = false
    this.isPaused = false
    this.isWorkPlanned = false
    this.isWriting = false
    this.isApplying = false
    this.deferred.length = 0
  }
}
