import { readdirSync } from 'node:fs'
import { Session } from 'node:inspector/promises'
import { setTimeout as pause } from 'node:timers/promises'

export interface ProcessFigures {
  /** The JavaScript heap of each thread after a collection, by the name of its script. */
  readonly heapBytes: Readonly<Record<string, number>>
  readonly residentBytes: number
  readonly descriptors: number
}

/** A thread that ends meanwhile never answers, and one that is blocked answers late. */
const ANSWER_MS = 3000

/** Collects the garbage of all threads of this process, through their inspectors, and measures it. */
export async function measureProcess(): Promise<ProcessFigures> {
  const session = new Session()
  session.connect()
  const heapBytes: Record<string, number> = {}
  const waiting = new Map<string, string>()
  const tell = (sessionId: string, id: number, method: string): void => {
    const message = JSON.stringify({ id, method })
    void session.post('NodeWorker.sendMessageToWorker', { sessionId, message })
  }
  session.on('NodeWorker.attachedToWorker', ({ params: { sessionId, workerInfo } }) => {
    waiting.set(sessionId, /([\w-]+)\.\w+$/.exec(workerInfo.url)?.[1] ?? 'other')
    tell(sessionId, 1, 'HeapProfiler.collectGarbage')
  })
  session.on('NodeWorker.receivedMessageFromWorker', ({ params: { sessionId, message } }) => {
    const { id, result } = JSON.parse(message) as { id: number; result: { usedSize: number } }
    if (id === 1) return tell(sessionId, 2, 'Runtime.getHeapUsage')
    const name = waiting.get(sessionId)!
    heapBytes[name] = (heapBytes[name] ?? 0) + result.usedSize
    waiting.delete(sessionId)
  })
  await session.post('NodeWorker.enable', { waitForDebuggerOnStart: false })
  await session.post('HeapProfiler.collectGarbage')
  heapBytes['service'] = process.memoryUsage().heapUsed
  for (let ms = 0; ms === 0 || (waiting.size > 0 && ms < ANSWER_MS); ms += 100) await pause(100)
  session.disconnect()
  return {
    heapBytes,
    residentBytes: process.memoryUsage.rss(),
    descriptors: readdirSync('/dev/fd').length,
  }
}
