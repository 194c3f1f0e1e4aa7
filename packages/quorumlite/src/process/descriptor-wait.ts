// A node whose storage cannot open a file stops, because LevelDB refuses all writes from then on. If
// the process only lacked descriptors, it starts the node again, which recovers as after a crash.

import type { Logger } from '@quorumlite/node'
import { DESCRIPTOR_HINT, whenDescriptorsAreSpare } from '@quorumlite/runtime'

/** Reports the shortage, and resolves when the node can be started again, or `signal` aborts. */
export function awaitDescriptors(
  cause: Error,
  logger: Logger | undefined,
  signal: AbortSignal,
): Promise<void> {
  const message = `the node has stopped, and restarts when file descriptors are free: ${cause.message}. ${DESCRIPTOR_HINT}`
  if (logger) logger.warn({ event: 'descriptorShortage' }, message)
  else process.emitWarning(`quorumlite: ${message}`)
  return whenDescriptorsAreSpare(signal)
}
