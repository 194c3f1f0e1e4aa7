// A cluster of real processes, as opposed to the simulated one of inline-cluster.ts. The benchmarks
// use the same class, and they run as compiled code, so it is built with them.

export { ProcessCluster, runCommand } from '../../bench/src/cluster/process-cluster.ts'
export { ProcessFleet } from '../../bench/src/cluster/process-fleet.ts'
