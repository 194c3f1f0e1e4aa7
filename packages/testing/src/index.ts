// @quorumlite/testing: simulated clock, disk and network, and the conformance suites of transports and storages.

export { createVirtualClock, type VirtualClock, type VirtualClockOptions } from './virtual-clock.ts'
export { storageContract } from './conformance/storage-cases.ts'
export type { StorageFixture } from './conformance/storage-fixtures.ts'
export { transportContract } from './conformance/transport-cases.ts'
export type { TransportHarness } from './conformance/transport-fixtures.ts'
export {
  createSimulatedDisk,
  type CrashLoss,
  type DiskFault,
  type SimulatedDisk,
  type SimulatedDiskCounters,
  type SimulatedDiskOptions,
  type WriteStep,
} from './disk/simulated-disk.ts'
export {
  createSimulatedNetwork,
  type Delay,
  type SimulatedNetwork,
  type SimulatedNetworkOptions,
} from './network/simulated-network.ts'
