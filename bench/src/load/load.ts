import { fileURLToPath } from 'node:url'
import { Subprocess } from '@quorumlite/harness/subprocess'

export interface LoadSettings {
  readonly addresses: readonly string[]
  readonly secretFile: string
  readonly callers: number
  readonly connections: number
  readonly seconds: number
  readonly warmUpSeconds: number
  /** The key of the first inserted row. */
  readonly firstKey: number
}

export interface LoadSummary {
  readonly operations: number
  readonly opsPerSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly maxMs: number
}

/** Includes the CPU time of the load's process. */
export interface ProcessSummary extends LoadSummary {
  /** User and system time of all its threads. */
  readonly cpuMicrosPerOp: number
}

/** Message of a load's process. */
export type LoadMessage =
  | { readonly kind: 'began' }
  | { readonly kind: 'done'; readonly summary: LoadSummary }
  | { readonly kind: 'failed'; readonly reason: string }

export interface LoadEvents {
  /** Called after the warm-up, when the measurement begins. */
  readonly onBegan?: () => void
}

/** Runs a load in a separate process. Rejects if that process fails. */
export function runLoad(settings: LoadSettings, events: LoadEvents = {}): Promise<ProcessSummary> {
  const module = fileURLToPath(new URL('./load-process.js', import.meta.url))
  return runForked<ProcessSummary>(module, settings, events.onBegan)
}

/**
 * Runs a module of this directory in a new process with these settings, and returns its result. The
 * process has ended when this resolves.
 */
export async function runForked<Summary>(
  module: string,
  settings: unknown,
  onBegan?: () => void,
): Promise<Summary> {
  const child = Subprocess.fork([...process.execArgv, module, JSON.stringify(settings)])
  let outcome: LoadMessage | undefined
  child.onMessage((message: LoadMessage) => {
    if (message.kind === 'began') onBegan?.()
    else outcome = message
  })
  const status = await child.closed
  if (outcome?.kind === 'done') return outcome.summary as Summary
  if (outcome?.kind === 'failed') throw new Error(`the load failed: ${outcome.reason}`)
  throw child.error(`exited early with ${status}`)
}

/** The counterpart of `runForked`: runs `work` with the settings, and sends its result. */
export async function serveFork<Settings>(
  work: (settings: Settings, began: () => void) => Promise<unknown>,
): Promise<void> {
  const send = (message: unknown): Promise<void> =>
    new Promise((resolve) => process.send?.(message, undefined, undefined, () => resolve()))
  // The parent process has ended.
  process.once('disconnect', () => process.exit(1))
  try {
    const settings = JSON.parse(process.argv[2] ?? '{}') as Settings
    const summary = await work(settings, () => void send({ kind: 'began' }))
    await send({ kind: 'done', summary })
    process.exit(0)
  } catch (error) {
    await send({ kind: 'failed', reason: reasonOf(error) })
    process.exit(1)
  }
}

/** The messages of an error and of its causes. */
export function reasonOf(error: unknown): string {
  const reasons: string[] = []
  for (let each = error; each instanceof Error; each = each.cause) {
    const { code } = each as { code?: unknown }
    reasons.push(typeof code === 'string' ? `${each.message} (${code})` : each.message)
  }
  return reasons.length > 0 ? reasons.join(': ') : String(error)
}
