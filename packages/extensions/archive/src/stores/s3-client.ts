// Configures the SDK's S3 client for one bucket. Each setting comes from the URL, or else from the
// environment, or else from the AWS profile.

import { createHash } from 'node:crypto'
import type { S3Client } from '@quorumlite/archive/vendor/aws'
import { QuorumliteError } from '@quorumlite/wire'
import type { S3Credentials, StoreOptions } from '../api/options.ts'
import { createHandler, type Handler, type HttpRequest } from './aws-connections.ts'
import { loadSdk, type Profile, readProfile, type Sdk } from './aws-sdk.ts'
import { type Bucket, parseEndpoint } from './store-location.ts'

export interface S3Settings {
  readonly sdk: Sdk
  readonly profile: Profile
  readonly region: string
  /** Undefined for AWS, whose address the SDK derives from the region. */
  readonly endpoint: URL | undefined
  readonly forcePathStyle: boolean
}

/** @throws QuorumliteError ARCHIVE_REFUSED */
export async function readSettings(bucket: Bucket): Promise<S3Settings> {
  const sdk = await loadSdk()
  const profile = await readProfile(sdk)
  const endpoint = bucket.endpoint ?? endpointOf(profile)
  const region = bucket.region ?? (isRegion(profile['region']) ? profile['region'] : 'us-east-1')
  return { sdk, profile, region, endpoint, forcePathStyle: bucket.forcePathStyle ?? !!endpoint }
}

/** Creates a client that signs each request with the current result of `credentials`. */
export function createClient(
  { sdk, profile, region, endpoint, forcePathStyle }: S3Settings,
  credentials: () => S3Credentials,
  fetch: StoreOptions['fetch'],
): S3Client {
  const client = new sdk.S3Client({
    region: endpoint ? 'us-east-1' : region,
    forcePathStyle,
    ignoreConfiguredEndpointUrls: true,
    // The SDK refuses to combine a custom endpoint with the variants of AWS endpoints.
    ...(endpoint && {
      endpoint: endpoint.href,
      useFipsEndpoint: false,
      useDualstackEndpoint: false,
    }),
    // Without `memoized`, the SDK would keep the first result.
    credentials: Object.assign(async () => credentials() as Omit<S3Credentials, 'sessionToken'>, {
      memoized: true,
    }),
    // S3Requests has the time limits and makes the attempts.
    requestHandler: fetch ? handlerOf(fetch) : createHandler(sdk, profile, 0),
    maxAttempts: 1,
    retryMode: 'standard',
    // In the mode `auto`, the SDK would ask the instance metadata service for its region.
    defaultsMode: 'standard',
    // A wrong clock is reported instead, because the times of backups depend on it.
    disableClockSkewCorrection: true,
    // Many stores and proxies reject the newer checksum headers, or mishandle `Expect`.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    expectContinueHeader: false,
    // The default provider searches the application's files for its version of TypeScript.
    defaultUserAgentProvider: async () => [['quorumlite']],
    cacheEndpoints: true,
  })
  if (endpoint) signFor(client, region)
  client.middlewareStack.add(
    (next) => (args) => {
      makePortable(args.request as HttpRequest)
      return next(args)
    },
    { step: 'build' },
  )
  return client
}

export function isRegion(text: string | undefined): text is string {
  return /^[\w-]+$/.test(text ?? '')
}

/** Other stores can have any region name, while the SDK accepts only a part of a host name. */
function signFor({ config }: S3Client, signingRegion: string): void {
  const resolve = config.endpointProvider
  config.endpointProvider = (...args) => {
    const endpoint = resolve(...args)
    const authSchemes = endpoint.properties?.authSchemes?.map((it) => ({ ...it, signingRegion }))
    return {
      ...endpoint,
      properties: { ...endpoint.properties, authSchemes } as typeof endpoint.properties & {},
    }
  }
}

/** Reduces a request to what all stores understand. */
function makePortable({ headers, query, body }: HttpRequest): void {
  delete query['x-id']
  // The store verifies the body against Content-MD5, which buckets with Object Lock require. The
  // signature covers that header, so the body is not hashed a second time.
  headers['x-amz-content-sha256'] = 'UNSIGNED-PAYLOAD'
  if (body)
    headers['content-md5'] = createHash('md5')
      .update(body as Uint8Array)
      .digest('base64')
}

function endpointOf(profile: Profile): URL | undefined {
  const isIgnored =
    process.env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'] ?? profile['ignore_configured_endpoint_urls']
  if (!profile['endpoint_url'] || isIgnored?.toLowerCase() === 'true') return undefined
  const endpoint = parseEndpoint(profile['endpoint_url'])
  if (typeof endpoint !== 'string') return endpoint
  const hint = 'Correct endpoint_url in the AWS config file, or add ?endpoint= to the archive URL.'
  throw new QuorumliteError('ARCHIVE_REFUSED', `the AWS profile ${endpoint}`, { hint })
}

/** Sends requests to a simulated store, which has no socket. */
function handlerOf(fetch: NonNullable<StoreOptions['fetch']>): Handler {
  return {
    async handle({ protocol, hostname, port, path, query, method, headers, body }) {
      const search = new URLSearchParams(query as Record<string, string>).toString()
      const url = `${protocol}//${hostname}${port ? `:${port}` : ''}${path}${search && `?${search}`}`
      const init = { method, headers, body: (body as Uint8Array) ?? null }
      const reply = await fetch(url, init)
      const response = { headers: Object.fromEntries(reply.headers), body: reply.body }
      return { response: { ...response, statusCode: reply.status } }
    },
  }
}
