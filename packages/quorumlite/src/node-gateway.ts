// The gateway in the process of a node. The package http is loaded only if one is asked for.

import type { GatewayServer, GatewaySettings, ListenOptions } from '@quorumlite/http'
import type { Logger, Node } from '@quorumlite/node'
import { createIdentity } from '@quorumlite/transport'
import { checkOption, QuorumliteError, rule } from '@quorumlite/wire'
import { toGatewayArchive } from './archive/gateway-archive.ts'
import type { ArchiveOptions } from './archive/archive-options.ts'
import { LocalTransport } from './local-transport.ts'

/** The option `http` of `open`. */
export interface HttpOptions extends ListenOptions, Omit<GatewaySettings, 'logger'> {}

/** The options of the node that its gateway shares. */
interface NodeSettings {
  readonly database?: string
  readonly logger?: Logger | undefined
  readonly archive?: ArchiveOptions | undefined
}

export interface NodeGateway {
  readonly server: GatewayServer
  /** Until this call, requests get status 503. */
  attach(node: Node): void
}

/**
 * Listens before the node starts, so that a wrong option or a port in use creates no directory.
 *
 * @throws as `serveGateway`
 */
export async function serveNodeGateway(
  options: HttpOptions,
  { database, logger, archive }: NodeSettings,
): Promise<NodeGateway> {
  const { LISTEN_RULES, SETTINGS_RULES, serveGateway } = await import('@quorumlite/http')
  const { logger: _logger, ...settingsRules } = SETTINGS_RULES
  checkOption('http', options, rule.object<HttpOptions>({ ...LISTEN_RULES, ...settingsRules }))
  let attached: Node | undefined
  const node = (): Node => {
    if (attached) return attached
    throw new QuorumliteError('UNAVAILABLE', 'the node of this gateway is starting')
  }
  const server = await serveGateway({
    ...options,
    database: options.database ?? database,
    archive: options.archive ?? (archive && toGatewayArchive(archive)),
    logger: logger && toGatewayLogger(logger),
    addresses() {
      const { addresses, members, nodeId } = node().info
      const others = members.filter((member) => member.nodeId !== nodeId)
      return [...addresses, ...others.flatMap((member) => member.addresses)]
    },
    createTransport: async () => new LocalTransport(node(), await createIdentity()),
  })
  return { server, attach: (started) => void (attached = started) }
}

export function toGatewayLogger(logger: Logger): NonNullable<GatewaySettings['logger']> {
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
