import { Hono } from 'hono'
import type { GatewayContext, GatewayEnv } from '../routing/route-context.ts'
import { JSON_TYPE, toSharedBody } from '../routing/respond.ts'
import { ACCESS_ENDPOINTS } from './access.ts'
import { ACTIVITY_ENDPOINTS } from './activity.ts'
import { ARCHIVE_ENDPOINTS } from './archive.ts'
import { CHANGES_ENDPOINTS } from './changes.ts'
import { CLUSTER_ENDPOINTS } from './cluster.ts'
import { CSV_ENDPOINTS } from './csv.ts'
import { DATABASE_ENDPOINTS } from './databases.ts'
import { FLEET_ENDPOINTS } from './fleet.ts'
import { LIVE_QUERY_ENDPOINTS } from './live-query.ts'
import { STATEMENT_ENDPOINTS } from './statements.ts'

const ENDPOINTS = {
  cluster: CLUSTER_ENDPOINTS,
  fleet: FLEET_ENDPOINTS,
  activity: ACTIVITY_ENDPOINTS,
  statements: STATEMENT_ENDPOINTS,
  databases: [...DATABASE_ENDPOINTS, ...CSV_ENDPOINTS],
  live: LIVE_QUERY_ENDPOINTS,
  changes: CHANGES_ENDPOINTS,
  archive: ARCHIVE_ENDPOINTS,
  access: ACCESS_ENDPOINTS,
}

/** Creates the routes under `/api`. All of them need a token, except `/openapi.json`. */
export function createApiRoutes(context: GatewayContext): Hono<GatewayEnv> {
  const routes = new Hono<GatewayEnv>()
  for (const each of Object.values(ENDPOINTS).flat())
    routes.on(each.method, each.path, context.authenticate, (c) => each.answer(c, context))
  let description: Promise<Buffer> | undefined
  return routes.get('/openapi.json', async (c) => {
    description ??= import('./openapi.ts').then(({ toOpenApi }) =>
      Buffer.from(JSON.stringify(toOpenApi(ENDPOINTS))),
    )
    return c.body(toSharedBody(c, await description), 200, { 'content-type': JSON_TYPE })
  })
}
