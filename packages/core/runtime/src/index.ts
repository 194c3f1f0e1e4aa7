// @quorumlite/runtime: clock, waiting, randomness and message ports. Product code gets the time and
// random numbers only through these interfaces, so that the simulator can replace them.

export { AbortScope, onAbort, whenAborted } from './abort.ts'
export { Admission, type AdmittedCall } from './admission.ts'
export type { Holder } from './budget/account.ts'
export { Budget, type Holding, UNAUTHENTICATED } from './budget/budget.ts'
export type { ThreadScheduler } from './budget/thread-scheduler.ts'
export { collectBuffers, startBufferCollector } from './buffer-collector.ts'
export { nextTurn, queueMicrotask, systemClock, type Clock, type Timer } from './clock.ts'
export {
  blockDuringShortage,
  DESCRIPTOR_HINT,
  isDescriptorShortage,
  lacksDescriptors,
  whenDescriptorsAreSpare,
} from './descriptor-shortage.ts'
export { connectInDirectory, type DirectorySocket, listenInDirectory } from './directory-socket.ts'
export { FairQueue, QUANTUM_MS } from './fair-queue.ts'
export { FREED_BYTES_MIN, freeBuffer } from './free-buffer.ts'
export { createInlinePorts, type PortDelay } from './inline-port.ts'
export { MessageReader, MessageWriter, type MessageCodec } from './message-packing.ts'
export type { Port } from './port.ts'
export {
  createSeededRandom,
  randomBetween,
  randomInteger,
  systemRandom,
  type Random,
  type SeededRandom,
} from './random.ts'
export { RunningFunction } from './running-function.ts'
export { createScopedClock, type ScopedClock } from './scoped-clock.ts'
export { createDirectory, syncDirectory, syncFile } from './sync-directory.ts'
export { type ErrorCodec, ThreadCalls } from './thread-calls.ts'
export { createParentPort, createThreadPort, holdMessages, type PortCodecs } from './thread-port.ts'
export { type Backoff, backoffMs } from './browser/backoff.ts'
export { AGAIN, Retries, retry, type RetryOptions, type Sleeper } from './browser/retry.ts'
export { settlesWithin, sleep, Wakeup } from './browser/waiting.ts'
export { startWorker, threadFlags } from './start-worker.ts'
export { TimeSlices } from './time-slices.ts'
export { readTemporary } from './temporary-buffer.ts'
