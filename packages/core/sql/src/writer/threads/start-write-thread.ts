import { createInlinePorts, type Clock, type PortDelay } from '@quorumlite/runtime'
import type { Engine, FunctionDefinition } from '@quorumlite/sqlite'
import type { FunctionModule } from '../../execution/function-module.ts'
import type { AttachedReader } from '../../reader/open-reader.ts'
import { startThread } from '../../reader/start-reader-thread.ts'
import type { ScratchDisk } from './scratch-disk-types.ts'
import { ScratchSpace } from './scratch-space.ts'
import type { WriteThreadCommand, WriteThreadReport } from '../write-thread-messages.ts'
import { WriteThreadService } from './write-thread-service.ts'
import type { StartedWriteThread, WriteThreadSetup } from '../write-threads.ts'

export interface WriteThreadData extends WriteThreadSetup, AttachedReader {
  /** The directory in which scratch files are created. */
  readonly dataDir: string
  readonly functions: FunctionModule | undefined
}

export function startWriteThread(data: WriteThreadData): StartedWriteThread {
  const entry = new URL('../../../bundle/write-thread/write-thread-entry.js', import.meta.url)
  return startThread(entry, data)
}

export interface InlineThreadOptions {
  readonly disk: ScratchDisk
  readonly clock: Clock
  readonly portDelayMs?: PortDelay | undefined
  readonly functions?: readonly FunctionDefinition[] | undefined
}

/**
 * Runs the code of a write thread in the calling thread, which its statements then block. `engine`
 * needs the option `localReaders`.
 */
export function startInlineWriteThread(
  engine: Engine,
  { reader, limits, signals }: WriteThreadSetup,
  { disk, clock, portDelayMs, functions = [] }: InlineThreadOptions,
): StartedWriteThread {
  const [port, its] = createInlinePorts<WriteThreadCommand, WriteThreadReport>(clock, portDelayMs)
  const scratch = new ScratchSpace(disk, limits)
  const own = engine.createLocalReader(reader, () => scratch.create())
  own.defineFunctions(functions)
  new WriteThreadService({ port: its, engine: own, scratch, clock, limits, reader, signals })
  let onEnded: (cause: Error) => void
  const terminate = (): void => {
    its.close()
    own[Symbol.dispose]()
    // Node.js does this for a real thread.
    scratch.closeAll()
    onEnded(new Error('the thread was terminated'))
  }
  return { port, ended: new Promise((resolve) => (onEnded = resolve)), terminate }
}
