// Adds `outcome` to the errors of Prisma's operations. Prisma converts the rows of a write after the
// adapter has committed it, and can fail then, with P2023 for example. It does not tell the adapter.
// The only code that it runs around a whole operation is its global tracing helper, so this file
// wraps that helper, and leaves tracing as it is.

import { AsyncLocalStorage } from 'node:async_hooks'
import { type KnownOutcome, WriteError } from '@quorumlite/client'
import { withOutcome } from '../shared/with-outcome.ts'

/** The `TracingHelper` of @prisma/instrumentation-contract. */
interface Tracer {
  isEnabled(): boolean
  getTraceParent(context?: unknown): string
  getActiveContext(): unknown
  dispatchEngineSpans(spans: unknown, logs: unknown[], emit: (log: unknown) => void): void
  runInChildSpan(span: string | { name: string }, run: (...args: unknown[]) => unknown): unknown
}

interface Operation {
  outcome?: KnownOutcome
}

/** Prisma 7 looks for its helper under the first name, and then under the second. */
const registry = globalThis as Partial<
  Record<'V7_PRISMA_INSTRUMENTATION' | 'PRISMA_INSTRUMENTATION', { helper?: Tracer }>
>

const NO_TRACING: Tracer = {
  isEnabled: () => false,
  getTraceParent: () => '00-10-10-00',
  getActiveContext: () => undefined,
  dispatchEngineSpans: (_spans, logs, emit) => logs.forEach((log) => emit(log)),
  runInChildSpan: (_span, run) => run(),
}

const operations = new AsyncLocalStorage<Operation>()
let installed: Tracer | undefined

/** Wraps Prisma's helper, unless that is done. An instrumentation can replace it at any time. */
export function observeOperations(): void {
  const replaced = registry.V7_PRISMA_INSTRUMENTATION?.helper
  if (replaced && replaced === installed) return
  const tracer = (): Tracer => replaced ?? registry.PRISMA_INSTRUMENTATION?.helper ?? NO_TRACING
  installed = {
    isEnabled: () => tracer().isEnabled(),
    getTraceParent: (context) => tracer().getTraceParent(context),
    getActiveContext: () => tracer().getActiveContext(),
    dispatchEngineSpans: (...args) => tracer().dispatchEngineSpans(...args),
    runInChildSpan: (span, run) => {
      const isOperation = typeof span === 'object' && span.name === 'operation'
      const traced = (): unknown => tracer().runInChildSpan(span, run)
      return isOperation ? runOperation(traced) : traced()
    },
  }
  registry.V7_PRISMA_INSTRUMENTATION = { helper: installed }
}

/** Records the outcome of a commit for the operation that has asked for it. */
export async function recordOutcome<T>(commit: Promise<T>): Promise<T> {
  const operation = operations.getStore() ?? {}
  try {
    const result = await commit
    operation.outcome = 'executed'
    return result
  } catch (error) {
    if (error instanceof WriteError && operation.outcome !== 'executed')
      operation.outcome = error.outcome
    throw error
  }
}

async function runOperation(run: () => unknown): Promise<unknown> {
  const operation: Operation = {}
  try {
    return await operations.run(operation, run)
  } catch (error) {
    throw operation.outcome ? withOutcome(error, operation.outcome) : error
  }
}
