/**
 * The HTTP gateway, to run in a process without a node or to mount in your own server. To run it
 * alongside a node, pass the `http` option to `open` instead.
 *
 * @module quorumlite/http
 */

export {
  createGateway,
  type Gateway,
  type GatewayLimits,
  type GatewayOptions,
  type GatewayServer,
  type ServeGatewayOptions,
  serveGateway,
} from '@quorumlite/http'
