// rqlite's `/db/backup` and `/db/load`. Database files are streamed, and may have any size.

import { mayBeCommitted } from '@quorumlite/client/internal'
import {
  authorizedDatabase,
  databaseOf,
  type GatewayContext,
  type RequestContext,
} from '../routing/route-context.ts'
import { badRequest } from '../exchange/http-error.ts'
import { isSet } from '../routing/check-query.ts'
import { respondJson, toBodyStream } from '../routing/respond.ts'
import { GatewaySession } from '../sql/gateway-session.ts'
import { locateError } from '../sql/locate-error.ts'
import { RequestScope } from '../sql/request-scope.ts'
import { toScriptSteps } from '../sql/step-runner.ts'
import { runSteps, throwIfNothingRan } from './execute-and-query.ts'
import { encodeError } from './encode.ts'
import { limitMs } from './query-parameters.ts'

const MAGIC = 'SQLite format 3\0'
/**
 * The offset of the two header bytes that are 2 in a file in WAL mode, such as a backup of rqlite.
 * A load sets them to 1. See https://sqlite.org/fileformat.html
 */
const MODE_OFFSET = 18

export async function answerBackup(c: RequestContext, context: GatewayContext): Promise<Response> {
  const { fmt = 'binary', compress, tables } = c.req.query()
  if (!['binary', 'delete'].includes(fmt) || compress !== undefined || tables !== undefined) {
    const hint =
      'Omit the fmt, compress and tables parameters. To export the database as SQL, use GET /dump.'
    throw badRequest(
      'unsupported backup option: only a complete, uncompressed SQLite file is available',
      hint,
    )
  }
  const { exchange } = c.env
  const timeoutMs = limitMs(c, 'timeout')
  const options = { signal: exchange.signal, ...(timeoutMs && { timeoutMs }) }
  const file = c.var.client.database(databaseOf(c, context)).export(options)
  exchange.onEnd(() => void file.close())
  const { bytesTotal } = await file.head()
  // The Content-Length lets a client notice a file that ends early.
  const headers = { 'content-type': 'application/octet-stream', 'content-length': `${bytesTotal}` }
  return c.body(toBodyStream(c, file[Symbol.asyncIterator]()), 200, headers)
}

/**
 * Answers `/db/load`. If the body is an SQLite file, it is imported, and overwrites existing tables
 * only with `?replace`. Any other body is run in the database as an SQL script.
 */
export async function answerLoad(c: RequestContext, context: GatewayContext): Promise<Response> {
  const { body, client } = c.var
  const { exchange } = c.env
  const database = await authorizedDatabase(c, context, 'write')
  const timeoutMs = limitMs(c, 'timeout')
  const replace = isSet(c, 'replace')
  const chunks = body.chunks()
  let head = Buffer.alloc(0)
  while (head.length < MODE_OFFSET + 2) {
    const next = await chunks.next()
    if (next.done) break
    head = Buffer.concat([head, next.value])
  }
  const whole = async function* (): AsyncGenerator<Uint8Array> {
    yield head
    yield* chunks
  }
  if (head.length >= MODE_OFFSET + 2 && head.toString('latin1', 0, MAGIC.length) === MAGIC) {
    head.fill(1, MODE_OFFSET, MODE_OFFSET + 2)
    await client.importDatabase(database, body.toUpload(whole()), {
      create: false,
      replace,
      ...(timeoutMs && { timeoutMs }),
      signal: exchange.signal,
    })
    return respondJson(c, '{"results":[]}')
  }
  const scope = new RequestScope(exchange, context.limits, {}, timeoutMs)
  const steps = await exchange.run(toScriptSteps(await body.textOf(whole()), scope))
  if (steps.length === 0)
    throw badRequest('the request body must be an SQLite file or an SQL script')
  const ran = await runSteps(steps, new GatewaySession(client, database), scope)
  const error = ran.error ?? (await exchange.run(locateError(steps, ran.outcomes)))
  throwIfNothingRan(error, scope)
  if (error && mayBeCommitted(error)) throw error
  return respondJson(c, `{"results":[${error ? encodeError(error, { errors: undefined }) : '{}'}]}`)
}
