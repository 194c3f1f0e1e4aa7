// Finds all processes of the program, without a cgroup or any privilege.
//
// A daemon leaves its parent, its process group and its session, and may overwrite its environment.
// But it keeps its resource limits, which every user can read. So the launcher runs with a random
// RLIMIT_RSS of about a petabyte, the mark. Linux does not enforce that limit: see getrlimit(2).
// `su` and `runuser` reset the limits but keep the environment, so a variable has the mark too.

import { randomInteger, sleep, systemClock, systemRandom } from '@quorumlite/runtime'
import { listPids, readText } from './proc.ts'

/** Linux reports the end of a process only to its parent, so others look for it at this interval. */
export const POLL_MS = 5

export const MARK_VARIABLE = 'SUPERVISED_PROGRAM'

export interface RunningProcess {
  readonly pid: number
  readonly parent: number
  readonly group: number
  /** Distinguishes the process from a later one with the same id. */
  readonly startTime: string
}

export function createMarkKiB(): number {
  return 2 ** 40 + randomInteger(systemRandom, 1, 2 ** 32)
}

/** The regular expression, for JavaScript and `grep -E`, that finds either form of the mark. */
export function patternOf(markKiB: number): string {
  // The brackets keep the expression from matching itself in the environment of the guard.
  return `Max resident set +${markKiB * 1024} |${MARK_VARIABLE}[=]${markKiB}`
}

export function hasMark(pid: number, pattern: string): boolean {
  const mark = new RegExp(pattern)
  return ['limits', 'environ'].some((file) => mark.test(readText(`/proc/${pid}/${file}`)))
}

/**
 * The processes with the mark, except for the launcher. Their descendants count even without it,
 * because `sudo` and `su -` remove both of its forms.
 */
export class MarkedProcesses {
  readonly #pattern: string
  readonly #launcherGroup: number
  #members = new Map<number, RunningProcess>()
  /** The other processes of the last listing. Skipping them makes the next listing cheap. */
  #others = new Set<number>()

  constructor(pattern: string, launcherGroup: number) {
    this.#pattern = pattern
    this.#launcherGroup = launcherGroup
  }

  /** Checks the identity of each process that it returns, so the caller can signal it at once. */
  list(): RunningProcess[] {
    const pids = listPids()
    const candidates = pids.flatMap((pid) => (this.#others.has(pid) ? [] : (describe(pid) ?? [])))
    const members = new Map(
      candidates.filter((each) => this.#isMember(each)).map((each) => [each.pid, each]),
    )
    // The iteration also visits the entries that it adds.
    for (const pid of members.keys()) {
      for (const each of candidates) if (each.parent === pid) members.set(each.pid, each)
    }
    this.#members = members
    this.#others = new Set(pids.filter((pid) => !members.has(pid)))
    return [...members.values()]
  }

  /**
   * Signals whole groups, which also reaches a child that is being forked. Children come first,
   * because `su` stops itself when it sees a stopped child. Returns whether any process runs.
   */
  signalAll(signal: NodeJS.Signals): boolean {
    const groups = new Set(this.list().map((each) => each.group))
    for (const group of [...groups].toReversed()) sendSignal(-group, signal)
    return groups.size > 0
  }

  /** Sends SIGKILL synchronously, and resolves when no process is left. */
  async kill(): Promise<void> {
    do {
      while (this.signalAll('SIGKILL')) await sleep(systemClock, POLL_MS)
      // A process of the program may have got the id of another one between two listings.
      this.#others.clear()
    } while (this.list().length > 0)
  }

  #isMember({ pid, parent, group, startTime }: RunningProcess): boolean {
    if (group === this.#launcherGroup) return false
    if (this.#members.get(pid)?.startTime === startTime) return true
    // A command that has lost the mark is still a child of the launcher.
    return hasMark(pid, this.#pattern) || hasMark(parent, this.#pattern)
  }
}

export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal)
  } catch {
    // The process has just ended, or belongs to another user. In that case it remains listed.
  }
}

/** Returns undefined for a process that has ended. */
function describe(pid: number): RunningProcess | undefined {
  const stat = readText(`/proc/${pid}/stat`)
  // The name, in parentheses, can contain any character.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const { 0: state, 1: parent, 2: group, 17: threads, 19: startTime } = fields
  // The state is that of the first thread. The other threads of a zombie can still write.
  const isZombie = state === 'Z' && threads === '1'
  // A process that is being reaped shows the group 0 or -1, which kill(2) takes for other processes.
  if (startTime === undefined || isZombie || Number(group) <= 1) return undefined
  return { pid, parent: Number(parent), group: Number(group), startTime }
}
