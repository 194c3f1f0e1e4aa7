// Starts the HTTP gateway in the process of a node. @quorumlite/http is loaded only if the option
// `http` is given.

import type { GatewayServer, GatewaySettings, ListenOptions } from '@quorumlite/http'
import type { Logger, Node, NodeOptions } from '@quorumlite/node'
import { checkOption, rule } from '@quorumlite/wire'
import { toGatewayArchive } from '../archive/gateway-archive.ts'
import type { ArchiveOptions } from '../archive/archive-options.ts'
import { besideNode } from './beside-node.ts'
import { toGatewayLogger } from './gateway-logger.ts'
import { GatewayThread } from './gateway-thread.ts'

/** The option `http` of `open`. */
export interface HttpOptions extends ListenOptions, Omit<GatewaySettings, 'logger'> {}

/** The options of the node that its gateway shares. */
interface NodeSettings extends Pick<NodeOptions, 'threads'> {
  readonly database?: string
  readonly logger?: Logger | undefined
  readonly archive?: ArchiveOptions | undefined
}

export interface NodeGateway {
  readonly server: GatewayServer
  /**
   * Connects the gateway to the started node. Until this has resolved, requests get status 503.
   * Never rejects.
   */
  attach(node: Node): Promise<void>
}

/**
 * Listens before the node starts, so that a wrong option or a port in use creates no directory.
 * The gateway has a thread of its own, unless the node has none.
 *
 * @throws as `serveGateway`
 */
export async function serveNodeGateway(
  options: HttpOptions,
  { database, logger, archive, threads }: NodeSettings,
): Promise<NodeGateway> {
  const { LISTEN_RULES, limitsOf, SETTINGS_RULES, serveGateway } = await import('@quorumlite/http')
  const { logger: _logger, ...settingsRules } = SETTINGS_RULES
  checkOption('http', options, rule.object<HttpOptions>({ ...LISTEN_RULES, ...settingsRules }))
  const { archive: ownArchive, ...rest } = { ...options, database: options.database ?? database }
  const gatewayLogger = logger && toGatewayLogger(logger)
  if (threads !== 'inline') {
    const server = await GatewayThread.start({
      options: rest,
      budgetBytes: limitsOf(options).memoryBytesMax,
      ownArchive,
      nodeArchive: archive,
      logger: gatewayLogger,
    })
    return { server, attach: (node) => server.attach(node) }
  }
  let attached: Node | undefined
  const server = await serveGateway({
    ...rest,
    ...besideNode(() => attached),
    archive: ownArchive ?? (archive && toGatewayArchive(archive)),
    logger: gatewayLogger,
  })
  return { server, attach: async (started) => void (attached = started) }
}
