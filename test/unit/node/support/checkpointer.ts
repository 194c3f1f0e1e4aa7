import type { ConfState } from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import type { CheckpointWriter } from '@quorumlite/storage'
import { expect } from 'vitest'
import { DEFAULT_NODE_LIMITS } from '../../../../packages/core/node/src/api/resolve-limits.ts'
import { MetricRegistry } from '../../../../packages/core/node/src/monitoring/metric-registry.ts'
import { Checkpointer } from '../../../../packages/core/node/src/replica/checkpoint/checkpointer.ts'
import { LogRetention } from '../../../../packages/core/node/src/replica/checkpoint/log-retention.ts'
import { StateMachine } from '../../../../packages/core/node/src/replica/state-machine/state-machine.ts'

export const CONF: ConfState = {
  voters: [1],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
}

/** The state of a node that has applied five entries. */
export function createState(): StateMachine {
  const state = new StateMachine(new Uint8Array(16), new Uint8Array(16))
  state.appliedIndex = 5
  state.confState = CONF
  return state
}

/** That of a database without pages, which is all that `createWriter` has. */
export const NO_CHECKSUM = '0'.repeat(16)

/** A checkpoint writer that does nothing, except for these methods. */
export function createWriter(methods: Partial<CheckpointWriter>): CheckpointWriter {
  return {
    setRoot: () => undefined,
    write: () => Promise.resolve(),
    mapOf: () => ({ root: undefined }) as never,
    keepOnly: () => undefined,
    finish: () => Promise.resolve(),
    [Symbol.dispose]: () => undefined,
    ...methods,
  }
}

/** A checkpointer of node 1, without peers. `storage` and `sql` have only the methods that the test needs. */
export function createCheckpointer(
  clock: Clock,
  storage: object,
  sql: object,
  {
    state = createState(),
    roots = {},
    onFailure = (cause: unknown): void => expect.fail(String(cause)),
  }: { state?: StateMachine; roots?: object; onFailure?: (cause: unknown) => void } = {},
): Checkpointer {
  const raft = { status: () => ({ peers: [] }) } as never
  const limits = DEFAULT_NODE_LIMITS
  const retention = new LogRetention(storage as never, raft, clock, limits, {} as never)
  const parts = {
    nodeId: 1,
    storage: storage as never,
    sql: { on: () => undefined, ...sql } as never,
  }
  return new Checkpointer({
    ...parts,
    roots: {
      tick: () => undefined,
      unpin: () => Promise.resolve(),
      openDatabases: () => Promise.resolve(),
      ...roots,
    } as never,
    state,
    retention,
    diskSpace: {} as never,
    clock,
    limits,
    onFailure,
    metrics: new MetricRegistry(),
    onEvent: () => undefined,
  })
}

/** Events of the SQL worker that a test emits. */
export class SqlEvents {
  readonly #listeners = new Map<string, (event: object) => void>()

  readonly on = (kind: string, listener: (event: never) => void): void => {
    this.#listeners.set(kind, listener as (event: object) => void)
  }

  readonly emit = (event: { readonly kind: string; readonly [field: string]: unknown }): void => {
    this.#listeners.get(event.kind)?.(event)
  }
}
