import type { InlineCluster } from './inline-cluster.ts'

/**
 * Crashes a machine at the given step of its disk, counted from 1. Any part of the unsynced writes
 * may be lost. Resolves when the machine runs again.
 */
export async function crashAtStep(
  cluster: InlineCluster,
  machine: number,
  step: number,
  onCrash: () => void = () => undefined,
): Promise<void> {
  const { disk } = cluster.machines[machine]!
  let stepsLeft = step
  let isDown = false
  disk.onStep = () => {
    if (isDown || --stepsLeft > 0) return
    isDown = true
    onCrash()
    cluster.crash(machine, 'any')
  }
  await cluster.until(() => isDown, 'a crash')
  disk.onStep = undefined
  await cluster.startNode(machine)
}
