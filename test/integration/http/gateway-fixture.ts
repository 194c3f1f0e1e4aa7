import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { type HttpOptions, open, type OpenOptions, type Quorumlite } from 'quorumlite'
import type { AccessRole } from 'quorumlite/admin'

/** One node with a gateway. Both run in this thread, unless the options of the node say otherwise. */
export interface GatewayFixture {
  readonly ql: Quorumlite
  readonly url: string
  readonly directory: string
  /** A token of a new principal. */
  tokenFor(role: AccessRole, database: string): Promise<string>
  close(): Promise<void>
}

export async function startGateway(
  http: Partial<HttpOptions> = {},
  node: Partial<OpenOptions> = {},
): Promise<GatewayFixture> {
  const directory = makeDirectory('http')
  const ql = await open({
    dataDir: join(directory, 'node'),
    bootstrap: true,
    threads: 'inline',
    ...node,
    http: { listen: '127.0.0.1:0', ...http },
  })
  let principals = 0
  return {
    ql,
    url: ql.http!.url,
    directory,
    async tokenFor(role, database) {
      const principal = `principal-${++principals}`
      await ql.cluster.access.grant(principal, role, database)
      return (await ql.cluster.access.createToken(principal)).token
    },
    async close() {
      await ql.close({ drainMs: 0 })
      removeDirectory(directory)
    },
  }
}

/** Sends a GET without a body, and a POST with one. */
export function send(url: string, token: string, body?: unknown): Promise<Response> {
  const headers = { authorization: `Bearer ${token}` }
  if (body === undefined) return fetch(url, { headers })
  const text = typeof body === 'string' || Buffer.isBuffer(body) ? body : JSON.stringify(body)
  return fetch(url, { method: 'POST', headers, body: text })
}

interface StmtResult {
  readonly rows: readonly (readonly { readonly value?: unknown }[])[]
}

interface HranaError {
  readonly code: string
  readonly message: string
}

export interface StreamResult {
  readonly error?: HranaError
  readonly response?: {
    readonly is_autocommit?: boolean
    readonly result?: StmtResult & {
      readonly step_results: readonly (StmtResult | null)[]
      readonly step_errors: readonly (HranaError | null)[]
    }
  }
}

/** A text stands for its `execute`. */
type Request = string | object

export const CLOSE = { type: 'close' }

/** A client of Hrana that goes on after any error, with the last baton that it has got. */
export class HranaStream {
  url: string
  token: string
  baton: string | null = null
  baseUrl: string | null = null

  constructor(url: string, token: string) {
    this.url = url
    this.token = token
  }

  /** @throws an Error with the status and code of a refusal */
  async send(...given: readonly Request[]): Promise<StreamResult[]> {
    const requests = given.map((sql) =>
      typeof sql === 'string' ? { type: 'execute', stmt: { sql } } : sql,
    )
    const response = await send(`${this.url}/v3/pipeline`, this.token, {
      baton: this.baton,
      requests,
    })
    const body = (await response.json()) as {
      baton: string | null
      base_url: string | null
      results: StreamResult[]
      code?: string
    }
    if (!response.ok) throw new Error(`${response.status} ${body.code}`)
    this.baton = body.baton
    this.baseUrl = body.base_url
    return body.results
  }

  /** For each request: the code of its error, the first value of its rows, or `ok`. */
  async run(...requests: readonly Request[]): Promise<unknown[]> {
    const results = await this.send(...requests)
    return results.map(
      ({ error, response }) => error?.code ?? response?.result?.rows?.[0]?.[0]?.value ?? 'ok',
    )
  }
}

/** A batch as `@libsql/client` sends it. */
export function transactionOf(...statements: readonly string[]): object {
  const chain = ['BEGIN IMMEDIATE', ...statements, 'COMMIT']
  const steps = chain.map((sql, i) => ({
    stmt: { sql },
    condition: i > 0 ? { type: 'ok', step: i - 1 } : null,
  }))
  const condition = { type: 'not', cond: { type: 'ok', step: chain.length - 1 } }
  return { type: 'batch', batch: { steps: [...steps, { stmt: { sql: 'ROLLBACK' }, condition }] } }
}
