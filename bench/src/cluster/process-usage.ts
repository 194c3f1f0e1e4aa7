// Reads the resource usage of a process from /proc. On systems other than Linux, the suites that
// need it fail.

import { readFileSync, writeFileSync } from 'node:fs'

/** Bytes that the process has caused to be written to storage, in pages of 4 KiB. */
export function diskBytesWritten(pid: number): number {
  return fieldOf(`/proc/${pid}/io`, 'write_bytes')
}

/**
 * Anonymous resident memory in bytes: heaps, stacks and WebAssembly memory of all threads, without
 * mapped files.
 */
export function anonymousBytes(pid: number): number {
  return fieldOf(`/proc/${pid}/status`, 'RssAnon') * 1024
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
 * Processor time of all threads, including the kernel; NaN without /proc, so that other results can
 * be measured.
 */
export function cpuSeconds(pid: number): number {
  if (process.platform !== 'linux') return Number.NaN
  // proc(5): fields 14 and 15. The second field, the name, may contain spaces.
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ')
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND
}

function fieldOf(file: string, name: string): number {
  const value = new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(readFileSync(file, 'utf8'))?.[1]
  if (value === undefined) throw new Error(`${file} has no field ${name}`)
  return Number(value)
}
