// Reads the resource usage of a process from /proc. On systems other than Linux, the suites that
// need it fail.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'

/**
 * Anonymous resident memory in bytes: heaps, stacks and WebAssembly memory of all threads, without
 * mapped files.
 */
export function anonymousBytes(pid: number): number {
  return fieldOf(`/proc/${pid}/status`, 'RssAnon') * 1024
}

/** Resident memory in bytes. A page that several processes share is divided among them. */
export function proportionalBytes(pid: number): number {
  return unlessEnded(() => fieldOf(`/proc/${pid}/smaps_rollup`, 'Pss') * 1024) ?? 0
}

/** The highest resident memory in bytes, since the start or the last reset. */
export function peakResidentBytes(pid: number): number {
  return fieldOf(`/proc/${pid}/status`, 'VmHWM') * 1024
}

export function resetPeakResidentBytes(pid: number): void {
  // proc(5): this value resets VmHWM to the current resident size.
  writeFileSync(`/proc/${pid}/clear_refs`, '5')
}

const TICKS_PER_SECOND = 100

/**
 * CPU time of all threads, including the kernel; NaN without /proc, so that other results can
 * be measured.
 */
export function cpuSeconds(pid: number): number {
  if (process.platform !== 'linux') return Number.NaN
  // proc(5): fields 14 and 15.
  const fields = statOf(pid)
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND
}

/** CPU time of the children of this process that have exited. */
export function childrenCpuSeconds(): number {
  // proc(5): fields 16 and 17.
  const fields = statOf(process.pid)
  return (Number(fields[13]) + Number(fields[14])) / TICKS_PER_SECOND
}

/**
 * Returns a function for the CPU time in seconds since this call. It counts nanoseconds,
 * where `cpuSeconds` counts hundredths, but it misses threads that have ended meanwhile.
 */
export function startCpuTimer(pids: () => readonly number[]): () => number {
  const before = threadNanoseconds(pids())
  return () => {
    let sum = 0
    for (const [id, spent] of threadNanoseconds(pids())) sum += spent - (before.get(id) ?? 0)
    return sum / 1e9
  }
}

/** The CPU time of a process's main thread, in milliseconds. */
export function mainThreadCpuMs(pid: number): number {
  return threadNanoseconds([pid]).get(String(pid))! / 1e6
}

function threadNanoseconds(pids: readonly number[]): Map<string, number> {
  const spent = new Map<string, number>()
  for (const pid of pids) {
    for (const id of unlessEnded(() => readdirSync(`/proc/${pid}/task`)) ?? []) {
      const line = unlessEnded(() => readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'utf8'))
      if (line !== undefined) spent.set(id, Number.parseInt(line))
    }
  }
  return spent
}

export function childrenOf(parent: number): number[] {
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger)
  // proc(5): field 4.
  return pids.filter((pid) => Number(unlessEnded(() => statOf(pid)[1])) === parent)
}

/** The fields from the third on. The second, the name, may contain spaces. */
function statOf(pid: number): string[] {
  return readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ')
}

/** Undefined if the process or thread has ended since it was listed. */
function unlessEnded<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ESRCH') return undefined
    throw error
  }
}

function fieldOf(file: string, name: string): number {
  const value = new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(readFileSync(file, 'utf8'))?.[1]
  if (value === undefined) throw new Error(`${file} has no field ${name}`)
  return Number(value)
}
