import { readFileSync } from 'node:fs'
import { MAIN } from './command-line.ts'
import { Subprocess } from './subprocess.ts'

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

export interface NodeOptions {
  /** A command that runs the node, such as strace. Signals go to the node, not to the wrapper. */
  readonly wrapper?: readonly string[]
  /** The script of the `quorumlite` command. Default: the script of this build. */
  readonly main?: string
  /** Command-line options for Node.js itself. */
  readonly execArgv?: readonly string[]
  /** Receives the node's log, and what V8 prints with flags such as --trace-gc. */
  readonly onOutput?: (line: string) => void
}

/** QL_BENCH_NODE_FLAGS='--cpu-prof --cpu-prof-dir=profiles' profiles the nodes. */
export const NODE_FLAGS: readonly string[] = (process.env['QL_BENCH_NODE_FLAGS'] ?? '')
  .split(' ')
  .filter(Boolean)

const START_TIMEOUT_MS = 60_000
/**
 * A node does not inherit these environment variables, because they may describe a developer's real
 * cluster. The exception only instruments a process.
 */
const NODE_SETTING = /^QUORUMLITE_(?!THREAD_OPTIONS$)/

/** A process that runs `quorumlite start`. */
export class NodeSubprocess extends Subprocess {
  #ready!: ReadyLine

  /**
   * Resolves when the node has started.
   *
   * @param args the arguments of `quorumlite start`
   */
  static async start(args: readonly string[], options: NodeOptions = {}): Promise<NodeSubprocess> {
    const { wrapper = [], main = MAIN, execArgv = [], onOutput } = options
    const command = [...wrapper, process.execPath, ...NODE_FLAGS, ...execArgv, main, 'start']
    const variables = Object.entries(process.env).filter(([name]) => !NODE_SETTING.test(name))
    const node = new NodeSubprocess([...command, ...args], {
      env: Object.fromEntries(variables),
      onLine: (line, stream) => {
        if (stream === 'stderr' || !line.startsWith('{')) onOutput?.(line)
      },
    })
    let timeout: string | undefined
    const timer = setTimeout(() => {
      timeout = `within ${START_TIMEOUT_MS / 1000} s. ${describeMainThread(node.pid)}`
      void node.kill()
    }, START_TIMEOUT_MS)
    try {
      const [line] = await node.waitForOutput(/^\{.*\n/m, 'stdout')
      node.#ready = JSON.parse(line) as ReadyLine
      node.adopt(node.ready.pid)
      return node
    } catch (cause) {
      await node.kill()
      throw node.error(`did not start ${timeout ?? `(it exited with ${node.status})`}`, cause)
    } finally {
      clearTimeout(timer)
    }
  }

  get ready(): ReadyLine {
    return this.#ready
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    // A killed process writes no profile.
    await (NODE_FLAGS.length > 0 ? this.stop() : this.kill())
  }
}

/** Returns the options that make every thread of a node load a file. */
export function preloading(flag: '--require' | '--import', file: string): NodeOptions {
  const wrapper = ['env', `QUORUMLITE_THREAD_OPTIONS=${flag} ${JSON.stringify(file)}`]
  return { wrapper, execArgv: [flag, file] }
}

/** On Linux, helps to tell a hung process from one that is starved of CPU or waiting for I/O. */
function describeMainThread(pid: number): string {
  try {
    const read = (name: string): string => readFileSync(`/proc/${pid}/${name}`, 'utf8')
    const [ranMs, waitedMs] = read('schedstat')
      .split(' ')
      .map((ns) => Math.round(Number(ns) / 1e6))
    return `Its main thread ran for ${ranMs} ms, waited ${waitedMs} ms for a CPU, and is in kernel function ${read('wchan')}`
  } catch {
    return ''
  }
}
