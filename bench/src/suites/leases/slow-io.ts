// Makes the disk or the network of one process slower. The module is preloaded into all threads,
// which share its settings and its counter.

import { Socket } from 'node:net'
import { getEnvironmentData, isMainThread, setEnvironmentData, Worker } from 'node:worker_threads'

export type SlowPart = 'disk' | 'link'

const DELAY_MS = 10
const KEY = 'quorumlite-bench-slow-io'
const SLOTS = { disk: 0, link: 1, delays: 2 }

if (isMainThread) setEnvironmentData(KEY, new SharedArrayBuffer(12))
const shared = new Int32Array(getEnvironmentData(KEY) as SharedArrayBuffer)

/** Slows one part down, and lets the other run at its own speed. */
export function setSlowPart(slow: SlowPart | undefined): void {
  for (const part of ['disk', 'link'] as const) shared[SLOTS[part]] = Number(part === slow)
}

/** The number of writes and received chunks that have been delayed. */
export function countDelays(): number {
  return shared[SLOTS.delays]!
}

function delay(work: () => void): void {
  Atomics.add(shared, SLOTS.delays, 1)
  setTimeout(work, DELAY_MS)
}

// The journal sends each write to a thread, as an array that begins with a file descriptor. LevelDB
// does not call Node, and keeps its speed.
const post = Reflect.get(Worker.prototype, 'postMessage') as (
  this: Worker,
  ...args: unknown[]
) => void
Worker.prototype.postMessage = function (this: Worker, ...args: unknown[]) {
  const isWrite =
    Array.isArray(args[0]) && typeof args[0][0] === 'number' && ArrayBuffer.isView(args[0][1])
  if (isWrite && shared[SLOTS.disk]) delay(() => post.apply(this, args))
  else post.apply(this, args)
}

/** The chunks that each socket has received and not yet passed on, in their order. */
const delayed = new WeakMap<Socket, unknown[]>()
const push = Reflect.get(Socket.prototype, 'push') as (this: Socket, chunk: unknown) => boolean
Socket.prototype.push = function (this: Socket, chunk: unknown) {
  if (!shared[SLOTS.link]) {
    for (const earlier of delayed.get(this)?.splice(0) ?? []) push.call(this, earlier)
    return push.call(this, chunk)
  }
  const chunks = delayed.get(this) ?? []
  delayed.set(this, chunks)
  chunks.push(chunk)
  delay(() => chunks.length > 0 && push.call(this, chunks.shift()))
  return true
}
