import { Hono } from 'hono'
import type { GatewayContext, GatewayEnv } from '../context.ts'

/** The endpoints under `/api`. */
export function createApiRoutes({ authenticate }: GatewayContext): Hono<GatewayEnv> {
  return new Hono<GatewayEnv>().get('/databases', authenticate, async (c) =>
    c.json(await c.var.client.databases()),
  )
}
