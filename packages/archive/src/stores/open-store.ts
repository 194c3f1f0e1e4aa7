import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { StoreOptions } from '../api/options.ts'
import { DirectoryStore } from './directory-store.ts'
import type { ObjectStore } from './object-store.ts'
import { S3Requests, type Bucket } from './s3-requests.ts'
import { S3Store } from './s3-store.ts'

type Location = { readonly path: string } | { readonly url: URL; readonly bucket: Bucket }

/** The same as in Litestream's URLs. */
const PARAMETERS = ['endpoint', 'region', 'forcePathStyle']

/** Sends nothing. @throws QuorumliteError INVALID_ARGUMENT */
export function openStore(url: string, options: StoreOptions, signal: AbortSignal): ObjectStore {
  const location = locate(url)
  if (typeof location === 'string')
    throw new QuorumliteError('INVALID_ARGUMENT', `the URL of the archive ${location}`)
  if ('path' in location) return new DirectoryStore(location.path, signal)
  const clock = options.clock ?? systemClock
  return new S3Store(location.url, new S3Requests(location.bucket, options, clock, signal))
}

/** Returns a text if the URL is wrong. That does not repeat it, as it may have credentials. */
export function locate(text: string): Location | string {
  const forms = 'must be s3://BUCKET/PATH, file:///PATH or a path'
  if (typeof text !== 'string' || text === '') return forms
  // One letter is a drive of Windows.
  if (!/^[a-z][a-z\d+.-]+:/i.test(text)) return { path: resolve(text) }
  try {
    // URL would read file:backup as /backup.
    if (/^file:[^/]/.test(text)) return { path: resolve(decodeURIComponent(text.slice(5))) }
    const url = new URL(text)
    if (url.protocol === 'file:') return { path: resolve(fileURLToPath(url)) }
    decodeURIComponent(url.pathname)
    return url.protocol === 's3:' && /^[\w.-]+$/.test(url.host) ? locateBucket(url) : forms
  } catch {
    return forms
  }
}

function locateBucket(url: URL): Location | string {
  const { env } = process
  const parameters = url.searchParams
  const given = parameters.get('endpoint') || env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL']
  const address = given && (given.includes('://') ? given : `https://${given}`)
  if (address && !(/^https?:/.test(address) && URL.canParse(address)))
    return 'needs an endpoint like https://HOST:PORT'
  const endpoint = address ? new URL(address) : undefined
  if (url.username || url.password || endpoint?.username || endpoint?.password)
    return 'must not have credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY'
  if ([...parameters.keys()].some((name) => !PARAMETERS.includes(name)))
    return `may have only the parameters ${PARAMETERS.join(', ')}`
  const region =
    parameters.get('region') || env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || 'us-east-1'
  if (!/^[\w-]+$/.test(region)) return 'needs a region like eu-west-1'
  const style = parameters.get('forcePathStyle')
  // The certificates of AWS do not cover names with dots.
  const isPathStyle = style ? style !== 'false' : !!endpoint || url.host.includes('.')
  return { url, bucket: { name: url.host, region, endpoint, isPathStyle } }
}
