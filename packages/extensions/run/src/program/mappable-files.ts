import { listWritableFiles } from './inspection.ts'
import { readText } from './proc.ts'

/**
 * Lists the open files that may have been written through a mapping. A listing visits each
 * descriptor, and a server can have thousands. The first write through a mapping is a page fault, so
 * the last listing is enough while no process has had a fault, and none has been started.
 */
export class MappableFiles {
  #activity: string | undefined
  #inodes: readonly string[] = []

  list(pids: readonly number[]): readonly string[] {
    const faults = pids.map(faultsOf)
    const lastPid = readText('/proc/loadavg').split(' ').at(-1)
    // A sandbox may not count faults.
    const activity = faults.includes(0) ? undefined : `${lastPid} ${pids.join()} ${faults.join()}`
    if (activity === undefined || activity !== this.#activity)
      this.#inodes = listWritableFiles(pids)
    this.#activity = activity
    return this.#inodes
  }
}

/** The minor and major faults of all threads of a process, or 0 if they are unknown. */
function faultsOf(pid: number): number {
  const stat = readText(`/proc/${pid}/stat`)
  const { 7: minor, 9: major } = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return Number(minor) + Number(major) || 0
}
