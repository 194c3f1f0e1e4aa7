// @quorumlite/node/simulation: the parts of a node from which the simulator builds its layer
// `leases`. They are not public API, and any release may change them.

export type { ReadLeaseMode } from './api/options.ts'
export { CallingThreadReader, type PublishedDatabases } from './host/calling-thread-reader.ts'
export { ReadConfirmations } from './host/read-confirmations.ts'
export { SharedTimeline } from './host/shared-timeline.ts'
export { MetricRegistry } from './monitoring/metric-registry.ts'
export { LeaseRegistry } from './replica/leases/lease-registry.ts'
export { ReadLeases } from './replica/leases/read-leases.ts'
export { SharedLease } from './replica/leases/shared-lease.ts'
export { RaftMessageReceiver } from './replica/raft/message-receiver.ts'
export { type ReadyHandlers, ReadyLoop } from './replica/raft/ready-loop.ts'
export { ReadIndexBatcher } from './replica/reads/read-index-batcher.ts'
export { HistoryCheck } from './replica/raft/history-check.ts'
export { StateMachine } from './replica/state-machine/state-machine.ts'
