// Measures what a trial costs in this process, in its node and in the programs that it runs.

import { setTimeout } from 'node:timers/promises'
import { Subprocess } from '@quorumlite/harness/subprocess'
import {
  childrenCpuSeconds,
  cpuSeconds,
  peakResidentBytes,
  resetPeakResidentBytes,
  startCpuTimer,
} from '../cluster/process-usage.ts'

export interface Usage {
  readonly wallMs: number
  /** The sum over all processes. */
  readonly cpuMs: number
  /** The peak resident memory of the largest process. */
  readonly peakBytes: number
}

const SAMPLE_MS = 20
/** The processes count as idle if they use less than this share of a core for this long. */
const IDLE = { share: 0.2, ms: 60 }
/** The peak memory of the programs that the current trial has run. */
let programPeakBytes = 0

/** `nodes` returns the ids of the node processes. The work may start nodes, but not stop them. */
export async function measureUsage(
  work: () => Promise<unknown>,
  nodes: () => readonly number[],
): Promise<Usage> {
  const totalCpuMs = (): number => {
    const { user, system } = process.cpuUsage()
    const others = nodes().reduce((sum, pid) => sum + cpuSeconds(pid), childrenCpuSeconds())
    return (user + system) / 1_000 + others * 1_000
  }
  await untilIdle(() => [process.pid, ...nodes()])
  for (const pid of [process.pid, ...nodes()]) resetPeakResidentBytes(pid)
  programPeakBytes = 0
  const [cpuMsBefore, startMs] = [totalCpuMs(), performance.now()]
  await work()
  const [cpuMs, wallMs] = [totalCpuMs() - cpuMsBefore, performance.now() - startMs]
  // If a program was the caller, this process has only waited for it.
  const callerBytes = programPeakBytes || peakResidentBytes(process.pid)
  return { wallMs, cpuMs, peakBytes: Math.max(callerBytes, ...nodes().map(peakResidentBytes)) }
}

/** Waits for the checkpoints and compactions that earlier work has left behind. */
async function untilIdle(pids: () => readonly number[]): Promise<void> {
  for (;;) {
    const spentSeconds = startCpuTimer(pids)
    await setTimeout(IDLE.ms)
    if (spentSeconds() * 1_000 < IDLE.share * IDLE.ms) return
  }
}

/** Runs a program to its end, and discards its output. `input` is a file. */
export async function runProgram(command: readonly string[], input = '/dev/null'): Promise<void> {
  await using child = new Subprocess([
    'sh',
    '-c',
    'exec "$@" < "$0" > /dev/null',
    input,
    ...command,
  ])
  const sample = (): void => {
    try {
      programPeakBytes = Math.max(programPeakBytes, peakResidentBytes(child.pid))
    } catch {
      // The program has just exited, and its memory is gone.
    }
  }
  const sampler = setInterval(sample, SAMPLE_MS)
  const status = await child.closed
  clearInterval(sampler)
  if (status !== 0) throw child.error(`exited with ${status}`)
}
