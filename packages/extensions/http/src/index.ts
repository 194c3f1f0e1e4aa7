// @quorumlite/http: the protocols of libSQL and rqlite, and the console, on top of the driver.

// This import comes first, because it defines Symbol.dispose where Node 20 lacks it.
import '@quorumlite/runtime'

export type { GatewayArchive } from './archive-types.ts'
export { createGateway, type Gateway } from './gateway.ts'
export type {
  GatewayLimits,
  GatewayLogger,
  GatewayOptions,
  GatewaySettings,
  ListenOptions,
  TlsOptions,
} from './options.ts'
export { type GatewayServer, type ServeGatewayOptions, serveGateway } from './serve-gateway.ts'
