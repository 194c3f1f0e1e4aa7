// Parses an archive URL. A URL is rejected if any part of it would be ignored, because the backups
// would then end up somewhere the user did not intend. Problem descriptions complete the sentence
// "the archive URL …", and never include the URL, which may contain credentials.

import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { rule } from '@quorumlite/wire'

export interface Bucket {
  readonly name: string
  /**
   * The bucket's region. If undefined, the region of the AWS profile is used, or else us-east-1.
   */
  readonly region: string | undefined
  /** The store's address. If undefined, the endpoint of the AWS profile is used, or else AWS. */
  readonly endpoint: URL | undefined
  /**
   * Whether requests have the bucket's name in their path instead of their host name. If undefined,
   * that depends on the endpoint and the name.
   */
  readonly forcePathStyle: boolean | undefined
  /** The server-side encryption that uploads ask for. If undefined, the bucket's default applies. */
  readonly sse: (typeof SSE_KINDS)[number] | undefined
  readonly sseKmsKeyId: string | undefined
}

export interface BucketLocation {
  readonly bucket: Bucket
  /** The path of the archive in the bucket. It is empty, or ends with a slash. */
  readonly prefix: string
  /** The parameters of the URL, with their `?`. */
  readonly search: string
}

type Location = { readonly path: string } | BucketLocation

const FORMS = 'must be s3://BUCKET/PATH, file:///PATH or a path'
/** The allowed query parameters. The first three have the same names as in Litestream's URLs. */
const PARAMETERS = ['endpoint', 'region', 'forcePathStyle', 'sse', 'sseKmsKeyId']
const SSE_KINDS = ['AES256', 'aws:kms', 'aws:kms:dsse'] as const
const HAS_PARAMETER = new RegExp(`[?&](${PARAMETERS.join('|')})=`)
const NO_CREDENTIALS =
  'must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead'
const CONTROL_CHARACTER = /\p{Cc}/u

/** Parses the URL of an archive. If it is invalid, returns a text that describes the problem. */
export function locate(text: string): Location | string {
  if (typeof text !== 'string' || text === '') return FORMS
  const problem = rule.problemOfPath(text)
  if (problem) return problem
  // A scheme needs at least two characters, because a single letter is a Windows drive.
  if (!/^[a-z][a-z\d+.-]+:/i.test(text)) return locatePath(text)
  if (text.includes('#'))
    return "must not contain '#', because everything after it would be ignored (encode a literal '#' as %23)"
  try {
    if (/^file:/i.test(text)) return locateFile(text)
    return /^s3:\/\//i.test(text) ? locateBucket(text) : FORMS
  } catch {
    return /%(?![\da-f]{2})/i.test(text) ? "must encode a literal '%' as %25" : FORMS
  }
}

/**
 * Parses the address of an S3 endpoint, with https as the default protocol. If it is invalid,
 * returns a text that describes the problem.
 */
export function parseEndpoint(text: string): URL | string {
  const address = text.includes('://') ? text : `https://${text}`
  if (/^[^/]*\/\/[^/]*@/.test(address)) return NO_CREDENTIALS
  const hasForm = /^https?:\/\/[^\s/?#\\]*[^\s/?#\\:](\/[^\s?#\\]*)?$/i.test(address)
  if (hasForm && URL.canParse(address)) return new URL(address)
  return "must use an endpoint of the form https://HOST:PORT, without '?' or '#'"
}

function locatePath(text: string): Location | string {
  const isDrive = process.platform === 'win32' && /^[a-z]:/i.test(text)
  const isMistyped = /^(s3|file);?\/\//i.test(text) || (!isDrive && /^[a-z]:\/|:\/\//i.test(text))
  if (isMistyped || HAS_PARAMETER.test(text))
    return `${FORMS}, but looks like a mistyped URL (if it really is a directory name, use file:///PATH)`
  return { path: resolve(text) }
}

function locateFile(text: string): Location | string {
  if (text.includes('?'))
    return "must not have query parameters with the file: scheme (encode a literal '?' as %3F)"
  // The class URL would read the relative `file:backup` as `/backup`.
  const [, relative] = /^file:([^/].*)/i.exec(text) ?? []
  if (relative) return rule.problemOfPath(relative) ?? locatePath(decodeURIComponent(relative))
  if (/^file:\/{0,2}$/i.test(text)) return FORMS
  const path = fileURLToPath(text)
  return CONTROL_CHARACTER.test(path) ? FORMS : { path: resolve(path) }
}

function locateBucket(text: string): Location | string {
  // The text is split by hand, because the class URL would resolve `.` and `..` in the path.
  const [, name = '', path = '', query] = /^s3:\/\/([^/?]*)([^?]*)(?:\?(.*))?$/i.exec(text)!
  if (name.includes('@')) return NO_CREDENTIALS
  if (name.includes(':'))
    return 'must have a bucket name after s3://, without a port (specify the server with ?endpoint=https://HOST:PORT)'
  if (!/^\w[\w.-]*$/.test(name)) return FORMS
  const prefix = decodeURIComponent(path).replaceAll(/^\/+|\/+$/g, '')
  if (/(^|\/)\.\.?(\/|$)/.test(prefix) || CONTROL_CHARACTER.test(prefix))
    return "must not contain a '.' or '..' segment, or a control character, in its path"
  if (HAS_PARAMETER.test(prefix)) return "must have a '?' before its first parameter"
  const bucket = readParameters(name, query)
  if (typeof bucket === 'string') return bucket
  return { bucket, prefix: prefix && `${prefix}/`, search: new URL(text).search }
}

function readParameters(name: string, query: string | undefined): Bucket | string {
  const { env } = process
  const parameters = new URLSearchParams(query)
  if ([...parameters.keys()].some((each) => !PARAMETERS.includes(each)))
    return `supports only these parameters: ${PARAMETERS.join(', ')}`
  for (const each of PARAMETERS) {
    if (parameters.getAll(each).length > 1) return `must not repeat the ${each} parameter`
    if (parameters.get(each) === '') return `must have a value for the ${each} parameter`
  }
  if (query?.split('&').includes('')) return "must have a parameter after each '?' and '&'"
  const given = parameters.get('endpoint') || env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL']
  const endpoint = given ? parseEndpoint(given) : undefined
  if (typeof endpoint === 'string')
    return parameters.has('endpoint')
      ? endpoint
      : `${endpoint} (the endpoint was read from AWS_ENDPOINT_URL)`
  const region =
    parameters.get('region') || env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || undefined
  if (region && !/^[\w-]+$/.test(region)) return 'must use a valid region, such as eu-west-1'
  const style = parameters.get('forcePathStyle')
  if (style && style !== 'true' && style !== 'false')
    return 'must set forcePathStyle to true or false'
  if (style === 'false' && endpoint && !URL.canParse(`http://${name}.${endpoint.host}`))
    return 'must use a host name as its endpoint, not an IP address, when forcePathStyle=false'
  const sseKmsKeyId = parameters.get('sseKmsKeyId') ?? undefined
  const kind = parameters.get('sse') ?? (sseKmsKeyId && 'aws:kms')
  const sse = SSE_KINDS.find((each) => each === kind)
  if (kind && !sse) return `must set sse to one of ${SSE_KINDS.join(', ')}`
  if (sseKmsKeyId && (sse === 'AES256' || /[^!-~]/.test(sseKmsKeyId)))
    return 'must set sseKmsKeyId to the ID, ARN or alias of a KMS key, and not with sse=AES256'
  const forcePathStyle = style ? style === 'true' : undefined
  return { name, region, endpoint, forcePathStyle, sse, sseKmsKeyId }
}
