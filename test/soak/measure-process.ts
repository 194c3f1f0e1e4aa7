import { EventEmitter, once } from 'node:events'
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

/**
 * Collects the garbage of all threads of this process, through their inspectors, and measures it. The
 * threads collect one at a time: together they can pause a leader on a busy machine until it is
 * replaced.
 */
export async function measureProcess(): Promise<ProcessFigures> {
  const session = new Session()
  session.connect()
  const heapBytes: Record<string, number> = {}
  const threads = new Map<string, string>()
  const answers = new EventEmitter()
  let lastId = 0
  const ask = async (sessionId: string, method: string): Promise<{ usedSize: number }> => {
    const id = ++lastId
    const answer = once(answers, String(id), { signal: AbortSignal.timeout(ANSWER_MS) })
    const message = JSON.stringify({ id, method })
    void session.post('NodeWorker.sendMessageToWorker', { sessionId, message })
    return (await answer)[0] as { usedSize: number }
  }
  session.on('NodeWorker.attachedToWorker', ({ params: { sessionId, workerInfo } }) => {
    threads.set(sessionId, /([\w-]+)\.\w+$/.exec(workerInfo.url)?.[1] ?? 'other')
  })
  session.on('NodeWorker.receivedMessageFromWorker', ({ params: { message } }) => {
    const { id, result } = JSON.parse(message) as { id: number; result: unknown }
    answers.emit(String(id), result)
  })
  await session.post('NodeWorker.enable', { waitForDebuggerOnStart: false })
  await session.post('HeapProfiler.collectGarbage')
  heapBytes['service'] = process.memoryUsage().heapUsed
  // The inspector reports the threads after it has answered.
  await pause(100)
  for (const [sessionId, name] of threads) {
    const usage = await ask(sessionId, 'HeapProfiler.collectGarbage')
      .then(() => ask(sessionId, 'Runtime.getHeapUsage'))
      .catch(() => undefined)
    if (usage) heapBytes[name] = (heapBytes[name] ?? 0) + usage.usedSize
  }
  session.disconnect()
  return {
    heapBytes,
    residentBytes: process.memoryUsage.rss(),
    descriptors: readdirSync('/dev/fd').length,
  }
}
