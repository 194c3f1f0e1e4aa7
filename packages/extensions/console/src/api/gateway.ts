import { errorOfResponse, type GatewayError, noResponse } from './gateway-error.ts'
import { Liveness } from './liveness.ts'
import type { Principal, Resources } from './types.ts'

/** The paths below `api/` that concern the members of one cluster. */
const OF_CLUSTER = ['cluster', 'activity', 'statements', 'slow-statements']

/** Longer than the gateway's default timeout, because the gateway's error names the cause. */
const TIMEOUT_MS = 40_000
/** The gateway waits one second for each member's status, so a slower response is a failure. */
const STATUS_TIMEOUT_MS = 4_000

export interface RequestOptions {
  readonly query?: Readonly<Record<string, string>> | undefined
  readonly body?: object | undefined
  readonly signal?: AbortSignal | undefined
  /** Whether the request must not run twice. */
  readonly isChange?: boolean
  /**
   * How long the response may be silent. With `Infinity`, the request still fails when the gateway
   * stops responding to health checks.
   */
  readonly timeoutMs?: number | undefined
}

/** A client of the gateway's HTTP API, which sends the user's token with every request. */
export class Gateway {
  /** In a fleet, the cluster that requests apply to. Defaults to the cluster used for sign-in. */
  cluster: string | undefined
  readonly liveness: Liveness
  readonly #root: URL
  readonly #token: string
  readonly #onRefused: () => void

  /** @param onRefused is called when the token is not, or no longer, valid */
  constructor(root: URL, token: string, onRefused: () => void) {
    this.liveness = new Liveness(new URL('health', root))
    this.#root = root
    this.#token = token
    this.#onRefused = onRefused
  }

  async get<Path extends keyof Resources>(
    path: Path,
    signal?: AbortSignal,
    query?: RequestOptions['query'],
  ): Promise<Resources[Path]> {
    const timeoutMs = path === 'cluster' ? STATUS_TIMEOUT_MS : TIMEOUT_MS
    return readJson(
      await this.fetch('GET', ['api', ...path.split('/')], { query, signal, timeoutMs }),
    )
  }

  async principal(name: string, signal?: AbortSignal): Promise<Principal> {
    return readJson(await this.fetch('GET', ['api', 'principals', name], { signal }))
  }

  /** Sends a change and parses its JSON response. `path` has the segments below `api/`. */
  async send<T>(method: string, path: string[], body?: object, timeoutMs?: number): Promise<T> {
    return readJson(await this.fetch(method, ['api', ...path], { body, timeoutMs, isChange: true }))
  }

  /**
   * Sends a request, and resolves only with a successful response.
   *
   * @throws GatewayError, which the stream of the response body can also fail with
   */
  async fetch(method: string, path: string[], options: RequestOptions): Promise<Response> {
    const { body, signal, isChange = false, timeoutMs = TIMEOUT_MS } = options
    const abort = new AbortController()
    const wait = <T>(step: Promise<T>): Promise<T> =>
      this.liveness.wait(step, timeoutMs).catch((cause: unknown) => {
        abort.abort()
        throw signal?.aborted ? cause : noResponse(isChange)
      })
    const {
      ok,
      status,
      headers,
      body: stream,
    } = await wait(
      fetch(this.urlOf(path, options.query), {
        method,
        headers: { ...this.headers(isChange), ...(body && { 'content-type': 'application/json' }) },
        body: body ? JSON.stringify(body) : null,
        signal: AbortSignal.any(signal ? [signal, abort.signal] : [abort.signal]),
      }),
    )
    const reader = stream!.getReader()
    const watched = new ReadableStream<Uint8Array>({
      async pull(controller) {
        const chunk = await wait(reader.read())
        if (chunk.done) controller.close()
        else controller.enqueue(chunk.value as Uint8Array)
      },
      cancel: () => abort.abort(),
    })
    const response = new Response(watched, { headers })
    if (ok) return response
    throw this.toError(status, await response.text().catch(() => ''))
  }

  urlOf(path: string[], query?: RequestOptions['query']): URL {
    const url = new URL(path.map(encodeURIComponent).join('/'), this.#root)
    url.search = String(new URLSearchParams(query))
    if (this.cluster && OF_CLUSTER.includes(path[1]!)) url.searchParams.set('cluster', this.cluster)
    return url
  }

  /**
   * Returns the headers for one request. A change gets an ID that the gateway accepts only once,
   * because a browser resends a request if a reused connection closes before the response.
   */
  headers(isChange: boolean): Record<string, string> {
    const id = crypto.getRandomValues(new Uint32Array(4)).join('-')
    return { authorization: `Bearer ${this.#token}`, ...(isChange && { 'quorumlite-once': id }) }
  }

  toError(status: number, text: string): GatewayError {
    if (status === 401) this.#onRefused()
    return errorOfResponse(status, text)
  }
}

/** Unlike `Response.json()` in a browser, this rejects with the error of the stream itself. */
export async function readJson<T>(response: Response): Promise<T> {
  let text = ''
  for await (const line of readLines(response)) text += line
  return JSON.parse(text) as T
}

/** Yields the non-empty lines of a response while they arrive. */
export async function* readLines(response: Response): AsyncIterable<string> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  try {
    for (;;) {
      const { value } = await reader.read()
      if (value === undefined) break
      const lines = value.split('\n')
      lines[0] = rest + lines[0]
      rest = lines.pop()!
      for (const line of lines) if (line !== '') yield line
    }
    if (rest !== '') yield rest
  } finally {
    await reader.cancel().catch(() => undefined)
  }
}
