/**
 * Where every copy of @opentelemetry/api 1.x keeps the providers that the application has
 * registered. Reading it needs no import, which would fail in bundlers and test runners if the
 * package is not installed.
 */
const REGISTRY = Symbol.for('opentelemetry.js.api.1')

/** The global TracerProvider or MeterProvider, if there is one. Untyped, so that declarations do not need the package either. */
export function findOpenTelemetryProvider(signal: 'trace' | 'metrics'): unknown {
  return (globalThis as { [REGISTRY]?: Record<string, unknown> })[REGISTRY]?.[signal]
}
