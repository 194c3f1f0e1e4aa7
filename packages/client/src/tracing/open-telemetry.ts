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
