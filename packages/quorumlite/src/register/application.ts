// The state of an application's thread: which files it has opened, its node, and its turn to boot.

import type { AddressInfo } from 'node:net'
import { resolve } from 'node:path'
import type { OpenFile, ReplicatedFile } from '@quorumlite/orms/internal'
import { BootWatch } from './boot-watch.ts'
import { GUIDE, pathOf, printLine, stampOf, writersOf } from './local-file.ts'
import { endProcess, NodeThread } from './node-thread.ts'

/** Set for the children of a process that has had its turn to boot. They need no turn of their own. */
const PARENT_VARIABLE = 'QUORUMLITE_PARENT_FILE'
/** After it has listened or opened another file, an application has this long to open the replicated one. */
const PATIENCE_MS = 10_000
const POLL_MS = 1_000
/** Until the application listens, it may migrate. Its writes then get this time, and a write thread. */
const MIGRATING = { timeoutMs: 600_000, long: true }

export class Application implements ReplicatedFile {
  #path: string | undefined
  #node: NodeThread | undefined
  #opening: Promise<OpenFile> | undefined
  #boot: BootWatch | undefined
  #hasListened = false
  /** The last name under which the application has opened the replicated file. */
  #knownName: unknown
  readonly #otherFiles = new Set<string>()
  /** The first other file that the application has opened, and that its operator has not named. */
  #unexpectedFile: string | undefined

  constructor() {
    // Without the variable, the settings are read when they are needed, because many applications
    // load a `.env` file themselves.
    if (process.env['QUORUMLITE_FILE']) this.#watchForOtherDrivers(this.#replicatedPath)
  }

  matches(filename: unknown): boolean {
    // Knex asks before each query, so a known name must not cost a call of the file system.
    if (filename !== undefined && filename === this.#knownName) return true
    const path = pathOf(filename)
    if (path === undefined) return false
    if (path === this.#replicatedPath) this.#knownName = filename
    else if (!this.#otherFiles.has(path)) this.#noteOtherFile(path)
    return path === this.#replicatedPath
  }

  open(): Promise<OpenFile> {
    return (this.#opening ??= this.#open())
  }

  /** A server starts the node, even if it opens its file only for a request: the others need its vote. */
  onListening(address: AddressInfo | string | null): void {
    this.#hasListened = true
    this.#boot?.onListening()
    this.#requireReplicatedFile()
    if (typeof address === 'string' || this.#node) return
    this.#start()
    this.#unlessOpenedSoon((path) =>
      printLine(`the application has not opened ${path} so far, so nothing is replicated yet`),
    )
  }

  endBoot(): void {
    this.#boot?.end()
  }

  get #replicatedPath(): string {
    return (this.#path ??= readSettings())
  }

  get #hasParent(): boolean {
    return process.env[PARENT_VARIABLE] === this.#replicatedPath
  }

  #start(): NodeThread {
    return (this.#node ??= new NodeThread(this.#replicatedPath))
  }

  async #open(): Promise<OpenFile> {
    const node = this.#start()
    const needsTurn = !this.#hasParent
    const { database, functions } = await node.holdWhile(node.open(needsTurn))
    process.env[PARENT_VARIABLE] = this.#replicatedPath
    if (needsTurn) this.#boot = new BootWatch(database, this.#hasListened, () => node.endTurn())
    return {
      database,
      functions,
      overrides: () => (this.#boot?.mayMigrate ? MIGRATING : undefined),
      observe: (outcome, parsed, connection) => {
        void node.holdWhile(outcome).catch(() => undefined)
        this.#boot?.observe(outcome, parsed, connection)
      },
    }
  }

  /** If it is the only file that the application opens, QUORUMLITE_FILE is most likely wrong. */
  #noteOtherFile(other: string): void {
    this.#otherFiles.add(other)
    if (process.env['QUORUMLITE_LOCAL_FILES']?.split(',').some((it) => pathOf(it) === other)) return
    printLine(
      `${other} is a local file, and is NOT replicated. QUORUMLITE_FILE is ${this.#replicatedPath}`,
    )
    this.#unexpectedFile ??= other
    // A server would acknowledge writes to that file, so it gets no time to open the replicated one.
    if (this.#hasListened) this.#requireReplicatedFile()
    else this.#unlessOpenedSoon(() => this.#requireReplicatedFile())
  }

  #requireReplicatedFile(): void {
    if (this.#unexpectedFile === undefined || this.#opening || this.#hasParent) return
    fail(
      `the application uses ${this.#unexpectedFile}, and has not opened ${this.#replicatedPath}. Correct QUORUMLITE_FILE. If both are right, name the local file in QUORUMLITE_LOCAL_FILES`,
    )
  }

  #unlessOpenedSoon(complain: (path: string) => void): void {
    const check = (): unknown =>
      this.#opening ?? (this.#hasParent || complain(this.#replicatedPath))
    setTimeout(check, PATIENCE_MS).unref()
  }

  /** Until a node watches the file, this notices a driver of this process that has no hook. */
  #watchForOtherDrivers(path: string): void {
    const stamp = stampOf(path)
    const check = (): void => {
      if (stampOf(path) === stamp || writersOf(path, [String(process.pid)]).length === 0) return
      process.off('exit', check)
      fail(`the application writes to ${path} with a driver that cannot be replicated`)
    }
    setInterval(() => this.#node ?? check(), POLL_MS).unref()
    process.on('exit', check)
  }
}

/** Returns the path of the replicated file. Ends the process if a setting is missing. */
function readSettings(): string {
  const { env } = process
  const path = pathOf(env['QUORUMLITE_FILE'])
  if (!path) fail("QUORUMLITE_FILE is missing. Set it to the path of the application's SQLite file")
  if (!env['QUORUMLITE_DATA'])
    fail('QUORUMLITE_DATA is missing. Set it to a directory on a disk that outlasts a restart')
  // Three machines with a forgotten variable must not become three databases.
  if (!env['QUORUMLITE_PEERS'] && !/^(1|true)$/.test(env['QUORUMLITE_BOOTSTRAP'] ?? ''))
    fail(
      'QUORUMLITE_PEERS is missing. List all instances in it, or set QUORUMLITE_BOOTSTRAP=1 for a single one',
    )
  // The application may change its directory, or start children in another one.
  env['QUORUMLITE_FILE'] = path
  for (const name of ['DATA', 'SECRET_FILE', 'FUNCTIONS', 'LOCAL_FILES'].map(
    (it) => `QUORUMLITE_${it}`,
  ))
    if (env[name])
      env[name] = env[name].replaceAll(/[^,]+/g, (it) =>
        it.startsWith('file:') ? it : resolve(it),
      )
  return path
}

function fail(message: string): never {
  printLine(`${message}. See ${GUIDE}`)
  return endProcess()
}
