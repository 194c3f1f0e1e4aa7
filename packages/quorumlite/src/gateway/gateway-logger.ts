import type { GatewayLogger } from '@quorumlite/http'
import type { Logger } from '@quorumlite/node'
import { QuorumliteError } from '@quorumlite/wire'

/**
 * Adapts a node's logger for the gateway. It passes on only plain data, which can also be sent to
 * another thread.
 */
export function toGatewayLogger(logger: Pick<Logger, 'info' | 'error'>): GatewayLogger {
  const at = (level: 'info' | 'error') => (fields: { err?: unknown }, message: string) => {
    const { err, ...facts } = fields
    const cause = err instanceof Error ? `: ${err.message}` : ''
    const stack = err instanceof Error && !(err instanceof QuorumliteError) && { stack: err.stack }
    // As for the log of a node, a logger that fails is ignored.
    void (async () =>
      logger[level]({ event: 'http', ...facts, ...stack }, message + cause))().catch(
      () => undefined,
    )
  }
  return { info: at('info'), error: at('error') }
}
