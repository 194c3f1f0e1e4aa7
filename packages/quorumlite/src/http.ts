/**
 * The HTTP gateway, for a process without a node or for a server of your own. With a node, use the
 * option `http` of `open`.
 *
 * @module quorumlite/http
 */

export {
  createGateway,
  type Gateway,
  type GatewayArchive,
  type GatewayLimits,
  type GatewayLogger,
  type GatewayOptions,
  type GatewayServer,
  type GatewaySettings,
  type ListenOptions,
  type ServeGatewayOptions,
  serveGateway,
  type TlsOptions,
} from '@quorumlite/http'
