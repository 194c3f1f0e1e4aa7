import { Hono } from 'hono'
import type { GatewayContext, GatewayEnv } from '../context.ts'

/** The files under `/console`. */
export function createConsoleRoutes(_context: GatewayContext): Hono<GatewayEnv> {
  return new Hono<GatewayEnv>()
}
