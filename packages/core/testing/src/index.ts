// @quorumlite/testing: simulated clock, disk and network.

export { createVirtualClock, type VirtualClock, type VirtualClockOptions } from './virtual-clock.ts'
export {
  createSimulatedDisk,
  type CrashLoss,
  type DiskFault,
  type SimulatedDisk,
  type SimulatedDiskCounters,
  type SimulatedDiskOptions,
  type WriteStep,
} from './disk/simulated-disk.ts'
export { SimulatedScratchDisk } from './disk/simulated-scratch-disk.ts'
export {
  createSimulatedNetwork,
  type Delay,
  type SimulatedNetwork,
  type SimulatedNetworkOptions,
} from './network/simulated-network.ts'
