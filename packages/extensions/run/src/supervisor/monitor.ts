import { createHistogram } from 'node:perf_hooks'
import { systemClock } from '@quorumlite/runtime'
import { type Path, toText } from '../directory/records.ts'
import type { Activity, MachineReport } from '../store/store.ts'

/** Receives the durations that a supervisor measures, for histograms. */
export interface Timings {
  /** Output of the program has waited this long for its snapshot. */
  onWait(durationMs: number): void
  /** The program was paused this long for a snapshot. */
  onPause(durationMs: number): void
}

/** Counts since the start of the supervisor. */
export interface Counts {
  snapshots: number
  changedBytes: number
  comparedBytes: number
  programStarts: number
  missedChanges: number
}

const WINDOW_MS = 60_000
/** The activity in a report is renewed only this often, because each new report is a commit. */
const REPORT_MS = 5_000
const FILES_TRACKED_MAX = 10_000
const FILES_REPORTED = 5
/** Replicating a byte takes about as long as comparing this many. */
const CHANGED_BYTE_COST = 100

class Window {
  readonly startMs = systemClock.nowMs()
  readonly waitsUs = createHistogram()
  readonly files = new Map<Path, { comparedBytes: number; changedBytes: number }>()
}

/** What a supervisor does and has measured, for `status` and the metrics. */
export class Monitor {
  state: MachineReport['state'] = 'checking'
  problem: string | undefined
  /** A lasting condition of this machine, such as a full disk or an outdated program. */
  limitation: string | undefined
  hasSpace = false
  digest: string | undefined
  readonly counts: Counts = {
    snapshots: 0,
    changedBytes: 0,
    comparedBytes: 0,
    programStarts: 0,
    missedChanges: 0,
  }
  readonly timings: Timings
  /** Both windows get each measurement. The older one is reported, so a report is never nearly empty. */
  #windows: [older: Window, newer: Window] = [new Window(), new Window()]
  #activity: Activity | undefined
  #activityMs = -Infinity

  constructor(timings: Timings) {
    this.timings = timings
  }

  get isPrimary(): boolean {
    return ['starting', 'serving', 'unhealthy', 'stopping'].includes(this.state)
  }

  recordWait(durationMs: number): void {
    this.timings.onWait(durationMs)
    for (const { waitsUs } of this.#windows) waitsUs.record(1 + Math.floor(durationMs * 1_000))
  }

  recordCompared(path: Path, comparedBytes: number, changedBytes: number): void {
    this.counts.comparedBytes += comparedBytes
    this.counts.changedBytes += changedBytes
    for (const { files } of this.#windows) {
      const file = files.get(path) ?? { comparedBytes: 0, changedBytes: 0 }
      file.comparedBytes += comparedBytes
      file.changedBytes += changedBytes
      if (files.size < FILES_TRACKED_MAX) files.set(path, file)
    }
  }

  report(): MachineReport {
    const nowMs = systemClock.nowMs()
    if (nowMs - this.#windows[1].startMs >= WINDOW_MS)
      this.#windows = [this.#windows[1], new Window()]
    if (nowMs - this.#activityMs >= REPORT_MS) {
      this.#activityMs = nowMs
      this.#activity = summarize(this.#windows[0])
    }
    const { state, digest, problem = this.limitation, hasSpace } = this
    return {
      state,
      digest,
      problem,
      hasSpace,
      activity: this.isPrimary ? this.#activity : undefined,
    }
  }
}

function summarize({ waitsUs, files }: Window): Activity {
  const costOf = (file: { comparedBytes: number; changedBytes: number }): number =>
    file.comparedBytes + file.changedBytes * CHANGED_BYTE_COST
  const percentileMs = (percent: number): number => waitsUs.percentile(percent) / 1_000
  return {
    waits: { count: waitsUs.count, medianMs: percentileMs(50), p99Ms: percentileMs(99) },
    busiestFiles: [...files]
      .toSorted(([, a], [, b]) => costOf(b) - costOf(a))
      .slice(0, FILES_REPORTED)
      .map(([path, file]) => ({ path: toText(path), ...file })),
  }
}
