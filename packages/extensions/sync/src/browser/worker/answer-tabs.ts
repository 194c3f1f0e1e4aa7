import type { Device } from '../../api/device.ts'
import { toProblem } from '../../api/sync-error.ts'
import {
  type Answer,
  type Call,
  namesOf,
  type Notice,
  type OwnerState,
  type ToOwner,
} from '../messages.ts'
import { type Channel, holdersOf, platform } from '../platform.ts'

/** The owner does not learn that a tab has closed, so it keeps channels only for the latest tabs. */
const ANSWER_CHANNELS_MAX = 64

/**
 * Offers the device of the worker `owner` to all tabs. Returns a function that stops this. A call
 * that is still running then gets no answer, so its tab repeats it to the next owner.
 */
export function answerTabs(device: Device, database: string, owner: string): () => void {
  const names = namesOf(database)
  const calls = new platform.BroadcastChannel<never, ToOwner>(names.owner)
  const notices = new platform.BroadcastChannel<Notice>(names.tabs)
  const answers = new Map<string, Channel<Answer>>()
  let state: OwnerState = { owner, version: 0, status: device.status }
  let stopped = false

  function currentState(): OwnerState {
    if (device.status !== state.status)
      state = { owner, version: state.version + 1, status: device.status }
    return state
  }

  function channelOf(tab: string): Channel<Answer> {
    const channel = answers.get(tab) ?? new platform.BroadcastChannel<Answer>(names.tab(tab))
    answers.delete(tab)
    answers.set(tab, channel)
    for (const [oldest, unused] of answers) {
      if (answers.size <= ANSWER_CHANNELS_MAX) break
      unused.close()
      answers.delete(oldest)
    }
    return channel
  }

  async function answer(tab: string, { id, method, args }: Call): Promise<void> {
    let result: Pick<Answer, 'value' | 'problem'>
    try {
      result = { value: await Reflect.apply(device[method], device, args) }
    } catch (error) {
      result = { problem: toProblem(error, 'WORKER_FAILED') }
    }
    if (!stopped) channelOf(tab).postMessage({ id, ...result, ...currentState() })
  }

  /** A worker that was frozen may get a tab's hello before it learns that another has taken over. */
  async function greet(): Promise<void> {
    const [holder, self] = await holdersOf(names.ownerLock, names.workerLock(owner))
    if (holder === self && !stopped) notices.postMessage(currentState())
  }

  const unsubscribe = device.subscribe((event) => notices.postMessage({ event, ...currentState() }))
  calls.addEventListener('message', ({ data }) => {
    if (data.kind === 'hello') void greet()
    else if (data.owner === owner) void answer(data.tab, data)
  })
  void greet()
  return () => {
    stopped = true
    unsubscribe()
    calls.close()
  }
}
