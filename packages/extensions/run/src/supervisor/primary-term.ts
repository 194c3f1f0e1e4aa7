import { AbortScope, onAbort, sleep, systemClock } from '@quorumlite/runtime'
import type { Channel } from '@quorumlite/transport'
import { QuorumliteError } from '@quorumlite/wire'
import { Exclusions } from '../directory/exclusions.ts'
import { describePaths, DiscardingSink, type Path, ROOT } from '../directory/records.ts'
import { Snapshotter, type WritableFiles, type Writers } from '../directory/snapshotter.ts'
import { isHidden, listUnlinkedFiles } from '../program/inspection.ts'
import { MappableFiles } from '../program/mappable-files.ts'
import { replacedError, SnapshotWriter } from '../store/snapshot-writer.ts'
import type { StoreState } from '../store/store.ts'
import { type Context, describeError } from './context.ts'
import { readDiskState } from './eligibility.ts'
import { type LocalCopy, strayChangeError } from './local-copy.ts'
import { ProgramRun } from './program-run.ts'
import { Replication } from './replication.ts'
import type { RestartBackoff } from './restart-backoff.ts'
import { SideCommands } from './side-commands.ts'

/** After this many short runs in a row, the program is tried on another machine. */
const CRASHES_MAX = 3
const SHORT_RUN_MS = 60_000
/** If files still change after a pause of this time and this many scans, another process writes. */
const LONG_PAUSE_MS = 5_000
const LONG_PAUSE_SCANS = 5
/** This leaves most of `CHALLENGE_MS` for the answer to a challenge. */
const WATCH_MS = 500
const DISK_CHECK_MS = 1_000

/** The time in which one machine is the primary: from its claim until it releases or loses it. */
export class PrimaryTerm implements Writers {
  readonly #context: Context
  readonly #mappableFiles = new MappableFiles()
  readonly #claimed: StoreState
  readonly #copy: LocalCopy
  readonly #backoff: RestartBackoff
  readonly #sideCommands = new SideCommands()
  /** Aborts, with the cause, when this machine can no longer commit. */
  readonly #failure = new AbortController()
  /** Aborts when the supervisor stops, or an operator moves the program. */
  readonly #stopping: AbortScope
  /** Present while the directory's changes are being replicated. */
  #replication: Replication | undefined
  #run: ProgramRun | undefined
  #pause: { readonly sinceMs: number; scans: number; isReported: boolean } | undefined

  constructor(context: Context, claimed: StoreState, copy: LocalCopy, backoff: RestartBackoff) {
    this.#context = context
    this.#claimed = claimed
    this.#copy = copy
    this.#backoff = backoff
    this.#stopping = new AbortScope(context.signal, this.#failure.signal)
  }

  /**
   * Runs the program. Resolves when it has ended and its last snapshot is committed. If it rejects,
   * the program is dead as well, but the directory may have changes that the cluster lacks.
   */
  async run(): Promise<void> {
    const { signal } = this.#failure
    const { monitor } = this.#context
    using _ = onAbort(this.#stopping.signal, () => (monitor.state = 'stopping'))
    this.#failOn(this.#watchState(), signal)
    try {
      using snapshotter = await this.#takeFiles()
      const writer = await SnapshotWriter.open(this.#context.store.db, this.#claimed)
      await this.#replicate(snapshotter, writer)
      await this.#copy.giveBack({ tree: snapshotter.tree, position: writer.position })
    } finally {
      this.#failure.abort()
    }
  }

  /** Returns false if no command can run now. */
  addSideCommand(channel: Channel): boolean {
    const replication = this.#replication
    if (!replication) return false
    this.#sideCommands.add(channel, this.#context, () => replication.confirm())
    return true
  }

  signal(name: NodeJS.Signals): void {
    this.#run?.program?.signal(name)
  }

  pause(changing: ReadonlySet<Path>): void {
    this.#run?.program?.pause()
    this.#sideCommands.tell('pause')
    const nowMs = systemClock.nowMs()
    const pause = (this.#pause ??= { sinceMs: nowMs, scans: 0, isReported: false })
    if (++pause.scans < LONG_PAUSE_SCANS || nowMs - pause.sinceMs < LONG_PAUSE_MS) return
    const files = `${describePaths([...changing])}. If another process is writing to them, run it with 'quorumlite program exec', or skip the files with --exclude`
    if (this.#stopping.signal.aborted)
      throw new Error(`could not take a final snapshot because these files keep changing: ${files}`)
    if (!pause.isReported)
      this.#context.log('warn', `the program is paused until these files stop changing: ${files}`)
    pause.isReported = true
  }

  resume(): void {
    this.#run?.program?.resume()
    this.#sideCommands.tell('resume')
    if (this.#pause)
      this.#context.monitor.timings.onPause(systemClock.nowMs() - this.#pause.sinceMs)
    this.#pause = undefined
  }

  listUnlinked(): ReadonlySet<string> | undefined {
    const pids = this.#run?.program?.pids() ?? []
    return this.#sideCommands.isEmpty && !pids.some(isHidden) ? listUnlinkedFiles(pids) : undefined
  }

  listWritable(): WritableFiles {
    const pids = this.#run?.program?.pids() ?? []
    // A file that is mapped and then closed in between is in the second list.
    const open = this.#mappableFiles.list(pids)
    return { open, mapped: this.#run?.setup.findMapped(pids) ?? [] }
  }

  /** Returns a snapshotter of the directory, which has exactly the files of the claim. */
  async #takeFiles(): Promise<Snapshotter> {
    const { monitor, log } = this.#context
    const { signal } = this.#failure
    const onCompared = (path: Path, comparedBytes: number, changedBytes: number): void => {
      monitor.recordCompared(path, comparedBytes, changedBytes)
      if (changedBytes > 0) this.#run?.setup.onChanged(path)
    }
    for (let attempt = 1; ; attempt++) {
      let snapshotter: Snapshotter | undefined
      try {
        // A successor first claims, and then reads, so it has all that its predecessor has committed.
        await this.#copy.update(signal)
        const current = this.#copy.isAt(this.#claimed) && this.#copy.take()
        if (!current) throw replacedError()
        snapshotter = new Snapshotter(current.tree, this, { signal, onCompared })
        // Any changes made while this machine was a secondary did not come from the program.
        const strayChanges = new DiscardingSink()
        await snapshotter.take(strayChanges)
        if (!strayChanges.hasChanges) return snapshotter
        throw strayChangeError(current.tree)
      } catch (error) {
        snapshotter?.[Symbol.dispose]()
        if (attempt > 1 || error instanceof QuorumliteError) throw error
        // The second attempt verifies all files, and quarantines those that differ.
        log('warn', describeError(error))
      }
    }
  }

  async #replicate(snapshotter: Snapshotter, writer: SnapshotWriter): Promise<void> {
    const replication = new Replication(this.#context, snapshotter, writer)
    await this.#applyExcludes(snapshotter, replication)
    await this.#copy.noteProgramStart(snapshotter.tree)
    using background = new AbortScope(this.#failure.signal)
    const tasks = [...replication.startTasks(background.signal), this.#watchDisk(background.signal)]
    for (const task of tasks) this.#failOn(task, background.signal)
    this.#replication = replication
    try {
      await this.#keepRunning(snapshotter, replication)
    } catch (error) {
      this.#failure.abort(error)
    }
    this.#replication = undefined
    await this.#sideCommands.end()
    background.abort()
    await Promise.allSettled(tasks)
    this.#failure.signal.throwIfAborted()
    snapshotter.suspect(ROOT)
    await replication.confirm()
  }

  /** The patterns of the primary hold for all machines, so a secondary never lacks a stored file. */
  async #applyExcludes(snapshotter: Snapshotter, replication: Replication): Promise<void> {
    const { excludes, log } = this.#context
    const { tree } = snapshotter
    if (tree.exclusions.equals(excludes)) return
    const [before, after] = [tree.exclusions.patterns, excludes].map((it) => it.join(' ') || 'none')
    log(
      'warn',
      `changing the --exclude patterns from ${before} to this machine's patterns: ${after}`,
    )
    const stored = new Set(tree.entries.keys())
    tree.exclusions = new Exclusions(excludes)
    snapshotter.suspect(ROOT)
    await replication.confirm()
    const imported = [...tree.entries].filter(([path, { file }]) => file && !stored.has(path))
    if (imported.length === 0) return
    const message =
      "imported this machine's copies of files that were excluded until now. If another machine has run the program since they were excluded, they may be out of date"
    log('warn', `${message}: ${describePaths(imported.map(([path]) => path))}`)
  }

  async #keepRunning(snapshotter: Snapshotter, replication: Replication): Promise<void> {
    const { monitor, log } = this.#context
    const { signal } = this.#stopping
    for (let crashes = 0; !signal.aborted;) {
      this.#run = new ProgramRun(this.#context, snapshotter, replication)
      const problem = await this.#run.run(signal, this.#failure.signal)
      if (problem === undefined) return
      crashes = this.#run.healthyMs < SHORT_RUN_MS ? crashes + 1 : 1
      const pauseMs = this.#backoff.recordFailure(systemClock.nowMs())
      monitor.problem = problem
      // A `program exec` command may be repairing the program.
      if (crashes >= CRASHES_MAX && this.#sideCommands.isEmpty)
        return log(
          'error',
          `${monitor.problem}; stepping down after ${crashes} consecutive failures so that another machine can try`,
        )
      log('warn', `${monitor.problem}; restarting in ${pauseMs} ms`)
      await sleep(systemClock, pauseMs, signal)
    }
  }

  /** Each read waits through an election, and fails if there is no majority for its time limit. */
  async #watchState(): Promise<void> {
    const { store, monitor, nodeId } = this.#context
    const { token } = this.#claimed
    const { signal } = this.#failure
    while (!signal.aborted) {
      const state = await store.read()
      if (state.token !== token) throw replacedError()
      if (state.challenge !== null) {
        if (this.#stopping.signal.aborted) await store.report(nodeId, monitor.report())
        await store.answerChallenge(token)
      }
      if (state.successor !== null) this.#stopping.abort()
      await sleep(systemClock, WATCH_MS, signal)
    }
  }

  /** Moves the program away from a full disk. If no machine has space, it keeps serving reads. */
  async #watchDisk(signal: AbortSignal): Promise<void> {
    const { monitor, log } = this.#context
    while (!signal.aborted) {
      const { problem, endangersNode } = readDiskState(this.#context)
      if (problem && problem !== monitor.limitation) log('warn', problem)
      monitor.limitation = problem
      if (endangersNode) throw new Error(`${problem}. The program was killed to protect the node`)
      // This is retried in the next round.
      if (problem && !this.#stopping.signal.aborted)
        await this.#moveToSpace().catch(() => undefined)
      await sleep(systemClock, DISK_CHECK_MS, signal)
    }
  }

  async #moveToSpace(): Promise<void> {
    const { store, cluster, nodeId, log } = this.#context
    const candidates = [...(await store.reports())]
      .filter(([id, { state, hasSpace }]) => id !== nodeId && state === 'secondary' && hasSpace)
      .map(([id]) => id)
    if (candidates.length === 0) return
    const { nodes } = await cluster.status()
    const target = nodes.find((it) => it.status && candidates.includes(it.member.nodeId))?.member
    if (!target) return
    log('warn', `moving the program to node ${target.nodeId}, which has free disk space`)
    await store.requestMove(this.#claimed.token, target.nodeId)
    this.#stopping.abort()
  }

  /** Lets the error of a task end the primary term, unless the task was told to end. */
  #failOn(task: Promise<void>, ended: AbortSignal): void {
    task.catch((error: unknown) => {
      if (!ended.aborted) this.#failure.abort(error)
    })
  }
}
