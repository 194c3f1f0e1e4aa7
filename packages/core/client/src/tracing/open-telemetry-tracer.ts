import type {
  Attributes,
  Span,
  SpanKind,
  SpanStatusCode,
  Tracer,
  TracerProvider,
} from '@opentelemetry/api'
import {
  firstWord,
  QuorumliteError,
  redactFailedSql,
  redactSql,
  type SlowPath,
} from '@quorumlite/wire'
import type { StatementInput } from '../api/sql-template.ts'

const CLIENT: SpanKind.CLIENT = 2
const ERROR: SpanStatusCode.ERROR = 2

/**
 * Where every copy of @opentelemetry/api 1.x keeps the providers that the application has
 * registered. Reading it needs no import, which would fail in bundlers and test runners if the
 * package is not installed.
 */
const REGISTRY = Symbol.for('opentelemetry.js.api.1')

/**
 * Returns the global TracerProvider or MeterProvider, if there is one. The result is untyped so
 * that our type declarations do not need @opentelemetry/api either.
 */
export function findOpenTelemetryProvider(signal: 'trace' | 'metrics'): unknown {
  return (globalThis as { [REGISTRY]?: Record<string, unknown> })[REGISTRY]?.[signal]
}

export interface CallSpan {
  /** Records why the call has not run in the calling thread. Undefined records nothing. */
  setSlowPath(reason: SlowPath | undefined): void
  /** Records the code of the error. Its message is left out, because it can quote values. */
  fail(error: unknown): void
  /** Ends the span. Further calls have no effect. */
  end(): void
}

/**
 * Creates the OpenTelemetry spans for calls to one database, as children of the active context. It
 * follows https://opentelemetry.io/docs/specs/semconv/database/database-spans/. Without a
 * registered tracer provider, it creates no spans.
 */
export class CallTracer {
  readonly #database: string
  readonly #isEnabled: boolean

  constructor(database: string, isEnabled: boolean) {
    this.#database = database
    this.#isEnabled = isEnabled
  }

  startStatement(statement: StatementInput): CallSpan | undefined {
    if (!this.#findProvider()) return undefined
    // The statement may not have been validated yet, so it can be of any type.
    const sql: unknown = typeof statement === 'string' ? statement : statement?.sql
    const text = typeof sql === 'string' ? sql : ''
    const operation = /^[a-z]+$/.exec(redactFailedSql(firstWord(text)))?.[0].toUpperCase() ?? 'SQL'
    return this.#start(operation, {}, text)
  }

  startBatch(statements: readonly StatementInput[]): CallSpan | undefined {
    if (statements.length === 1) return this.startStatement(statements[0]!)
    return this.#start('BATCH', { 'db.operation.batch.size': statements.length })
  }

  /** Runs a transaction in a span, which becomes the parent of the spans of its statements. */
  traceTransaction<T>(run: () => Promise<T>): Promise<T> {
    const tracer = this.#findTracer()
    if (!tracer) return run()
    const attributes = this.#attributes('TRANSACTION')
    return tracer.startActiveSpan(`TRANSACTION ${this.#database}`, { attributes }, (span) =>
      traced(toCallSpan(span), run()),
    )
  }

  #start(operation: string, own: Attributes, sql?: string): CallSpan | undefined {
    const tracer = this.#findTracer()
    if (!tracer) return undefined
    const attributes = { ...this.#attributes(operation), ...own }
    return toCallSpan(
      tracer.startSpan(`${operation} ${this.#database}`, { kind: CLIENT, attributes }),
      sql,
    )
  }

  #attributes(operation: string): Attributes {
    return {
      'db.system.name': 'sqlite',
      'db.namespace': this.#database,
      'db.operation.name': operation,
    }
  }

  #findTracer(): Tracer | undefined {
    return this.#findProvider()?.getTracer('quorumlite')
  }

  #findProvider(): TracerProvider | undefined {
    return this.#isEnabled ? (findOpenTelemetryProvider('trace') as TracerProvider) : undefined
  }
}

/** Ends the span when the call has ended. */
export function traced<T>(span: CallSpan | undefined, call: Promise<T>): Promise<T> {
  return span ? endAfter(span, call) : call
}

async function endAfter<T>(span: CallSpan, call: Promise<T>): Promise<T> {
  try {
    return await call
  } catch (error) {
    span.fail(error)
    throw error
  } finally {
    span.end()
  }
}

/** The text is recorded at the end, because a name in a statement that fails may be a value. */
function toCallSpan(span: Span, sql?: string): CallSpan {
  let redact: (sql: string) => string = redactSql
  return {
    setSlowPath(reason) {
      if (reason) span.setAttribute('quorumlite.slow_path', reason)
    },
    fail(error) {
      if (!span.isRecording()) return
      redact = redactFailedSql
      const code = error instanceof QuorumliteError ? error.code : undefined
      span.setAttribute('error.type', code ?? (error instanceof Error ? error.name : '_OTHER'))
      if (code) span.setAttribute('db.response.status_code', code)
      span.setStatus({ code: ERROR })
    },
    end() {
      try {
        if (!span.isRecording()) return
        if (sql !== undefined) span.setAttribute('db.query.text', redact(sql))
        span.end()
      } catch {
        // A broken span processor must not make a committed write look failed.
      }
    },
  }
}
