// Configures the connections of the AWS SDK, which by itself ignores HTTPS_PROXY, HTTP_PROXY,
// NO_PROXY and AWS_CA_BUNDLE.

import { readFile } from 'node:fs/promises'
import type { NodeHttpHandler } from '@quorumlite/archive/vendor/aws'
import { QuorumliteError } from '@quorumlite/wire'
import type { Profile, Sdk } from './aws-sdk.ts'

export type Handler = Pick<NodeHttpHandler, 'handle'>
export type HttpRequest = Parameters<Handler['handle']>[0]
type Address = Pick<HttpRequest, 'protocol' | 'hostname' | 'port'>

interface Proxy {
  readonly variable: string
  readonly url: URL
}

/** An unused connection is closed after this time, before S3 closes it after about 20 s. */
const IDLE_MS = 15_000

/** The handlers by their settings. They keep connections open for all stores of this thread. */
const handlers = new Map<string, Handler>()

/**
 * Creates the SDK's `requestHandler`. `socketTimeoutMs` is its inactivity timeout, or 0 if the
 * caller has its own.
 */
export function createHandler(sdk: Sdk, profile: Profile, socketTimeoutMs: number): Handler {
  return {
    async handle(request, options) {
      const proxy = proxyFor(request)?.url.href
      const bundle = process.env['AWS_CA_BUNDLE'] || profile['ca_bundle']
      const caFile = request.protocol === 'https:' ? bundle : undefined
      // On a reused connection without a tunnel, proxy-agent would omit the proxy's login.
      const keepAlive = !proxy || request.protocol === 'https:'
      const key = JSON.stringify([proxy, caFile, keepAlive, socketTimeoutMs])
      if (!handlers.has(key)) {
        const agent = await createAgent(sdk, keepAlive, proxy, caFile)
        const settings = { httpAgent: agent, httpsAgent: agent, socketTimeout: socketTimeoutMs }
        if (!handlers.has(key)) handlers.set(key, new sdk.NodeHttpHandler(settings))
      }
      return handlers.get(key)!.handle(request, options)
    },
  }
}

/**
 * Returns the proxy that the environment names for an address.
 *
 * @throws QuorumliteError ARCHIVE_REFUSED
 */
export function proxyFor(address: Address): Proxy | undefined {
  const name = address.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY'
  const variable = [name.toLowerCase(), name].find((each) => process.env[each]?.trim())
  if (!variable || isExempt(address)) return undefined
  const value = process.env[variable]!.trim()
  // curl and Go also accept a bare HOST:PORT. With socks5h, the proxy resolves host names.
  const text = value.includes('://') ? value.replace(/^socks5?:/i, 'socks5h:') : `http://${value}`
  if (/^(https?|socks5h):/i.test(text) && URL.canParse(text))
    return { variable, url: new URL(text) }
  // The message does not repeat the variable's value, which may contain a password.
  throw new QuorumliteError('ARCHIVE_REFUSED', `${variable} is not a valid proxy URL`, {
    hint: 'Set it to http://HOST:PORT or http://USER:PASSWORD@HOST:PORT, or unset it.',
  })
}

/** As in curl and Go, and unlike in proxy-agent, a name in NO_PROXY includes its subdomains. */
function isExempt({ protocol, hostname, port }: Address): boolean {
  const withPort = `${hostname}:${port ?? (protocol === 'https:' ? 443 : 80)}`
  const hosts = [hostname, hostname.replace(/^\[(.*)]$/, '$1'), withPort]
  const entries = (process.env['no_proxy'] ?? process.env['NO_PROXY'] ?? '').toLowerCase()
  return entries.split(/[,\s]+/).some((entry) => {
    const domain = `.${entry.replace(/^\*?\./, '')}`
    return entry === '*' || (entry !== '' && hosts.some((host) => `.${host}`.endsWith(domain)))
  })
}

/** Resolves with an agent, or with the options for the SDK's own agent. */
async function createAgent(
  sdk: Sdk,
  keepAlive: boolean,
  proxy?: string,
  caFile?: string,
): Promise<object> {
  const ca = caFile && (await readCertificates(caFile))
  const options = { keepAlive, timeout: IDLE_MS, maxSockets: Infinity, ...(ca && { ca }) }
  if (!proxy) return options
  const ProxyAgent = await sdk.loadProxyAgent()
  return new ProxyAgent({ ...options, getProxyForUrl: () => proxy })
}

async function readCertificates(path: string): Promise<string> {
  const refuse = (problem: string): never => {
    throw new QuorumliteError('ARCHIVE_REFUSED', `the CA bundle ${path} ${problem}`, {
      hint: 'Set AWS_CA_BUNDLE, or ca_bundle in the AWS profile, to a file of certificates in PEM format.',
    })
  }
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) =>
    refuse(`cannot be read (${error.code})`),
  )
  return /-----BEGIN [A-Z\d ]*CERTIFICATE-----/.test(text) ? text : refuse('has no certificate')
}
