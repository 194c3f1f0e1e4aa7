import { spawn, type ChildProcess } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { QuorumliteError } from '@quorumlite/wire'

/** What `quorumlite start` prints when the node has started. */
export interface ReadyLine {
  readonly nodeId: number
  readonly peerId: string
  readonly addresses: readonly string[]
  readonly clusterId: string
  /** The URL of the node's gateway, if it was started with --http. */
  readonly http?: string
  readonly pid: number
}

export interface SpawnNodeOptions {
  /** The node continues to run when this process ends. */
  readonly detached?: boolean
  /** The script of the command line to run. Default: the one of this build. */
  readonly main?: string
}

const MAIN = fileURLToPath(new URL('../main.js', import.meta.url))
const START_TIMEOUT_MS = 60_000
const ERROR_LINES_KEPT = 20
/**
 * A node does not inherit these variables. In the shell of an operator they describe a real cluster,
 * such as its archive or its fleet. The exception only instruments a process.
 */
const NODE_SETTING = /^QUORUMLITE_(?!THREAD_OPTIONS$)/

/** A node in its own process, started by `quorumlite start`. */
export class SpawnedNode {
  readonly ready: ReadyLine
  readonly exited: Promise<number | null>
  readonly #child: ChildProcess

  private constructor(child: ChildProcess, ready: ReadyLine, exited: Promise<number | null>) {
    this.#child = child
    this.ready = ready
    this.exited = exited
  }

  /**
   * Resolves when the node has started.
   *
   * @param args the arguments of `quorumlite start`
   */
  static async start(
    args: readonly string[],
    { detached = false, main = MAIN }: SpawnNodeOptions = {},
  ): Promise<SpawnedNode> {
    const variables = Object.entries(process.env).filter(([name]) => !NODE_SETTING.test(name))
    const child = spawn(process.execPath, [main, 'start', ...args], {
      env: Object.fromEntries(variables),
      stdio: ['ignore', 'pipe', 'pipe'],
      detached,
    })
    const exited = new Promise<number | null>((resolve) => child.once('exit', resolve))
    if (!detached) endWithParent(child)
    const errors: string[] = []
    createInterface({ input: child.stderr }).on('line', (line) => {
      errors.push(line)
      if (errors.length > ERROR_LINES_KEPT) errors.shift()
    })
    const timer = setTimeout(() => {
      errors.push(describeMainThread(child.pid!))
      child.kill('SIGKILL')
    }, START_TIMEOUT_MS)
    const started = new Promise<string>((resolve) => {
      const lines = createInterface({ input: child.stdout })
      lines.on('line', (line) => line.startsWith('{') && resolve(line))
    })
    const ready = await Promise.race([started, exited])
    clearTimeout(timer)
    if (typeof ready === 'string') {
      return new SpawnedNode(child, JSON.parse(ready) as ReadyLine, exited)
    }
    const end = child.killed
      ? `within ${START_TIMEOUT_MS / 1000} s`
      : `(it terminated with ${child.signalCode ?? `exit code ${ready}`})`
    throw new QuorumliteError('UNAVAILABLE', `a node did not start ${end}:\n${errors.join('\n')}`)
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null
  }

  /** Ends the process immediately, as a crash does. */
  async kill(): Promise<void> {
    this.signal('SIGKILL')
    await this.exited
  }

  signal(name: NodeJS.Signals): void {
    if (this.running) process.kill(this.ready.pid, name)
  }

  async stop(): Promise<void> {
    this.signal('SIGTERM')
    await this.exited
  }

  /** Lets this process end without the node. */
  release(): void {
    this.#child.stdout?.destroy()
    this.#child.stderr?.destroy()
    this.#child.unref()
  }
}

/**
 * On Linux, helps to distinguish a hung process from one that is starved of CPU or waiting for disk
 * I/O.
 */
function describeMainThread(pid: number): string {
  try {
    const read = (name: string): string => readFileSync(`/proc/${pid}/${name}`, 'utf8')
    const [ranMs, waitedMs] = read('schedstat')
      .split(' ')
      .map((ns) => Math.round(Number(ns) / 1e6))
    return `The node's main thread ran for ${ranMs} ms, waited ${waitedMs} ms for a CPU, and is in kernel function ${read('wchan')}.`
  } catch {
    return ''
  }
}

/** The nodes share one listener, because Node warns about more than ten of them. */
const children = new Set<ChildProcess>()

/** Kills the node if this process ends without stopping it, for example after an error. */
function endWithParent(child: ChildProcess): void {
  if (children.size === 0) process.prependOnceListener('exit', killChildren)
  children.add(child)
  child.once('exit', () => {
    children.delete(child)
    if (children.size === 0) process.off('exit', killChildren)
  })
}

function killChildren(): void {
  for (const child of children) child.kill('SIGKILL')
}
