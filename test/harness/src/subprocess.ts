import { type ChildProcess, type Serializable, spawn, type SpawnOptions } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { createInterface } from 'node:readline'
import type { Writable } from 'node:stream'
import { killAtExit, sendSignal } from './leftovers.ts'

export interface SubprocessOptions extends Pick<
  SpawnOptions,
  'cwd' | 'env' | 'uid' | 'gid' | 'serialization'
> {
  /**
   * Where stdout and stderr go. By default, both are captured. `inherit-stderr` captures only
   * stdout, and `{ file }` appends both to a file.
   */
  readonly output?: 'inherit' | 'inherit-stderr' | { readonly file: string }
  /** Receives each captured line. */
  readonly onLine?: (line: string, stream: 'stdout' | 'stderr') => void
  /** Opens a pipe to the standard input of the process. */
  readonly stdin?: boolean
  /** Opens an IPC channel. The process must be a Node.js process. */
  readonly ipc?: boolean
  /** Starts a process group, so that `kill`, `freeze` and `resume` also affect descendants. */
  readonly group?: boolean
  /** The signal that `kill` sends. Default: SIGKILL. */
  readonly killSignal?: NodeJS.Signals
}

/** The exit code, or the signal that terminated the process. */
export type ExitStatus = number | NodeJS.Signals

/** At least this much of the most recent output is kept. */
const CAPTURED_CHARACTERS = 1 << 24
const QUOTED_CHARACTERS = 4_000

/**
 * A child process of a test or benchmark. It is killed when it is disposed of, and when this
 * process exits or is killed.
 */
export class Subprocess implements AsyncDisposable {
  /** Never rejects. If the process cannot be spawned, the status is a negative error number. */
  readonly exited: Promise<ExitStatus>
  /** Like `exited`, but also waits for all output, and so for descendants that inherited a pipe. */
  readonly closed: Promise<ExitStatus>
  readonly #name: string
  readonly #child: ChildProcess
  readonly #options: SubprocessOptions
  readonly #captured = { stdout: '', stderr: '', output: '', unread: '' }
  readonly #waiters = new Set<() => void>()
  #status: ExitStatus | undefined
  #pid: number | undefined

  /** @param command the program and its arguments */
  constructor(command: readonly string[], options: SubprocessOptions = {}) {
    const child = spawnWith(command, options)
    this.#name = command.join(' ').slice(0, 200)
    this.#child = child
    this.#options = options
    this.#pid = child.pid
    child.on('error', ({ message }) => this.#capture('stderr', `${message}\n`))
    for (const name of ['stdout', 'stderr'] as const) {
      const input = child[name]?.setEncoding('utf8')
      input?.on('data', (text: string) => this.#capture(name, text))
      if (input && options.onLine)
        createInterface({ input }).on('line', (line) => options.onLine?.(line, name))
    }
    const statusOn = (event: 'exit' | 'close'): Promise<ExitStatus> =>
      new Promise((resolve) => {
        child.once(event, (code: number, signal: NodeJS.Signals | null) =>
          resolve((this.#status = signal ?? code)),
        )
      })
    this.closed = statusOn('close')
    // Node emits only 'close' for a process that could not be spawned.
    this.exited = Promise.race([statusOn('exit'), this.closed])
    if (child.pid !== undefined) this.#killAtExit()
  }

  /** Runs this Node.js binary with the arguments. */
  static node(args: readonly string[], options?: SubprocessOptions): Subprocess {
    return new Subprocess([process.execPath, ...args], options)
  }

  /** Like `node`, with an IPC channel. As with Node's `fork`, output is inherited by default. */
  static fork(args: readonly string[], options?: SubprocessOptions): Subprocess {
    return Subprocess.node(args, { ipc: true, output: 'inherit', ...options })
  }

  get pid(): number {
    if (this.#pid === undefined) throw this.error('could not be spawned')
    return this.#pid
  }

  get running(): boolean {
    return this.#pid !== undefined && this.#status === undefined
  }

  /** Undefined until the process exits. */
  get status(): ExitStatus | undefined {
    return this.#status
  }

  get stdout(): string {
    return this.#captured.stdout
  }

  get stderr(): string {
    return this.#captured.stderr
  }

  /** Both stdout and stderr, in the order of arrival. */
  get output(): string {
    return this.#captured.output
  }

  get stdin(): Writable {
    if (!this.#child.stdin) throw this.error('was started without the stdin option')
    return this.#child.stdin
  }

  /**
   * Returns the first match in the captured text, waiting for it if necessary. Output arrives in
   * arbitrary chunks, so the pattern should include a terminator such as `\n`.
   *
   * @throws Error with the output, if the process exits without printing a match
   */
  waitForOutput(
    pattern: RegExp,
    stream: 'stdout' | 'stderr' | 'output' = 'output',
  ): Promise<RegExpExecArray> {
    return this.#waitFor(String(pattern), () => pattern.exec(this.#captured[stream]) ?? undefined)
  }

  /** Returns the next unread line of stdout. @throws Error with the output, if there is none */
  nextLine(): Promise<string> {
    return this.#waitFor('another line', () => {
      const { unread } = this.#captured
      const end = unread.indexOf('\n')
      if (end < 0) return undefined
      this.#captured.unread = unread.slice(end + 1)
      return unread.slice(0, end)
    })
  }

  /** Closes our end of a pipe, as a reader such as `head` does when it exits. */
  closePipe(stream: 'stdout' | 'stderr'): void {
    this.#child[stream]?.destroy()
  }

  /** @throws Error with the output, unless the process exits with code 0 */
  async succeeded(): Promise<void> {
    const status = await this.closed
    if (status !== 0) throw this.error(`exited with ${status}`)
  }

  /** Returns an error that names the command and quotes the end of its output. */
  error(what: string, cause?: unknown): Error {
    const output = this.output.slice(-QUOTED_CHARACTERS).trimEnd()
    return new Error(`'${this.#name}' ${what}${output && `:\n${output}`}`, { cause })
  }

  /** Sends an IPC message. It is dropped if the process has exited. */
  send(message: Serializable): void {
    this.#child.send(message, () => undefined)
  }

  onMessage<Message>(listener: (message: Message) => void): void {
    this.#child.on('message', listener)
  }

  /** Returns the next IPC message. @throws Error if the process exits first */
  nextMessage<Message = unknown>(): Promise<Message> {
    return new Promise((resolve, reject) => {
      this.#child.once('message', (message) => resolve(message as Message))
      // 'close' follows the last message, whereas 'exit' can precede it.
      void this.closed.then((status) =>
        reject(this.error(`exited with ${status} before sending a message`)),
      )
    })
  }

  /** Sends an IPC message, and returns the next message from the process. */
  ask<Response = unknown>(message: Serializable): Promise<Response> {
    this.send(message)
    return this.nextMessage()
  }

  /** Closes the IPC channel. */
  disconnect(): void {
    if (this.#child.connected) this.#child.disconnect()
  }

  /** Signals the process, but not its group. Does nothing if the process has exited. */
  signal(name: NodeJS.Signals): void {
    if (this.running) sendSignal(this.pid, name)
  }

  /** Simulates a crash, and waits for the process to exit. */
  async kill(): Promise<void> {
    this.#signalGroup(this.#killSignal)
    await this.exited
  }

  /** Requests a graceful shutdown, and waits for it. On Windows, this kills the process. */
  stop(signal: 'SIGTERM' | 'SIGINT' = 'SIGTERM'): Promise<ExitStatus> {
    this.signal(signal)
    return this.exited
  }

  /** Suspends the process until `resume`. Its sockets stay open. Not available on Windows. */
  freeze(): void {
    if (process.platform === 'win32') throw new Error('Windows cannot freeze a process')
    this.#signalGroup('SIGSTOP')
  }

  resume(): void {
    if (process.platform !== 'win32') this.#signalGroup('SIGCONT')
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill()
  }

  /** Directs signals to the process that a wrapper such as strace has started. */
  protected adopt(pid: number): void {
    if (pid === this.#pid || !this.running) return
    this.#pid = pid
    this.#killAtExit()
  }

  get #killSignal(): NodeJS.Signals {
    return this.#options.killSignal ?? 'SIGKILL'
  }

  get #groupOrPid(): number {
    return this.#options.group ? -this.#child.pid! : this.pid
  }

  #signalGroup(name: NodeJS.Signals): void {
    if (this.running) sendSignal(this.#groupOrPid, name)
  }

  #killAtExit(): void {
    this.#child.once('exit', killAtExit(this.#groupOrPid, this.#killSignal))
  }

  #waitFor<T>(what: string, find: () => T | undefined): Promise<T> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        const found = find()
        if (found === undefined) return
        this.#waiters.delete(check)
        resolve(found)
      }
      this.#waiters.add(check)
      check()
      void this.closed.then((status) => {
        if (this.#waiters.delete(check))
          reject(this.error(`exited with ${status} before printing ${what}`))
      })
    })
  }

  #capture(stream: 'stdout' | 'stderr', text: string): void {
    const names = stream === 'stdout' ? (['stdout', 'unread'] as const) : [stream]
    for (const name of [...names, 'output'] as const) {
      const all = this.#captured[name] + text
      const isTooLong = all.length > 2 * CAPTURED_CHARACTERS
      this.#captured[name] = isTooLong ? all.slice(-CAPTURED_CHARACTERS) : all
    }
    for (const check of this.#waiters) check()
  }
}

function spawnWith(
  [program = '', ...args]: readonly string[],
  { output, stdin, ipc, group, cwd, env, uid, gid, serialization }: SubprocessOptions,
): ChildProcess {
  const file = typeof output === 'object' ? openSync(output.file, 'a') : undefined
  const stdout = file ?? (output === 'inherit' ? 'inherit' : 'pipe')
  const stderr = file ?? (output ? 'inherit' : 'pipe')
  try {
    return spawn(program, args, {
      cwd,
      env,
      uid,
      gid,
      serialization,
      stdio: [stdin ? 'pipe' : 'ignore', stdout, stderr, ...(ipc ? ['ipc' as const] : [])],
      // On Windows, a detached process would leave the job object and outlive this one.
      detached: group === true && process.platform !== 'win32',
    })
  } finally {
    if (file !== undefined) closeSync(file)
  }
}
