// Two small libSQL handlers: one serves `/version`, and the other rejects embedded replica sync.

import { PRODUCT_VERSION } from '@quorumlite/wire'
import { HttpError } from '../exchange/http-error.ts'
import { respondError } from '../routing/respond.ts'
import type { RequestContext } from '../routing/route-context.ts'

/** The paths of the three protocols with which libSQL and Turso sync an embedded replica. */
export const SYNC_PATHS: readonly string[] = [
  '/wal_log.ReplicationLog/*',
  '/proxy.Proxy/*',
  '/info',
  '/export/*',
  '/sync/*',
  '/pull-updates',
]

const NO_SYNC =
  'quorumlite does not support embedded replica sync. Remove syncUrl (sync_url), and use the gateway URL as the database URL'
const GRPC_UNIMPLEMENTED = '12'

export function answerVersion(c: RequestContext): Response {
  return c.text(`quorumlite ${PRODUCT_VERSION}`)
}

export function refuseSync(c: RequestContext): Response {
  const type = c.req.header('content-type')
  // The status is not 501, because the clients repeat a request after any status from 500.
  if (!type?.startsWith('application/grpc'))
    return respondError(
      c,
      new HttpError(400, 'SYNC_NOT_SUPPORTED', NO_SYNC, 'See docs/reference/http-api.md.'),
    )
  // A client of gRPC shows only the error in these headers.
  return c.body(null, 200, {
    'content-type': 'application/grpc-web+proto',
    'grpc-status': GRPC_UNIMPLEMENTED,
    'grpc-message': NO_SYNC,
  })
}
