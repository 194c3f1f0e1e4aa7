// Turns the failure of a request to S3 into an error that names its cause and what to do about it.

import { QuorumliteError } from '@quorumlite/wire'
import type { Sdk } from './aws-sdk.ts'

/** What the SDK throws for an error document, with the document's elements. */
export interface ServiceError {
  readonly $fault?: string
  readonly Code?: unknown
  readonly Region?: string
}

interface Explanation {
  /**
   * The S3 error codes that this explains. A number is an HTTP status, which applies to a response
   * without a known code.
   */
  readonly codes: readonly (string | number)[]
  readonly cause: string
  readonly hint: string
}

/** S3 rejects a signature whose time differs from its own clock by more than this. */
const CLOCK_SKEW_MS_MAX = 15 * 60_000
const CLOCK_HINT =
  'Synchronize the clocks on this machine and the object store, for example with NTP.'
const NOT_S3_HINT =
  "Check that the endpoint is the object store's S3 API rather than its web console, and that no proxy or login page is intercepting requests."

/** Error codes that are worth a retry, in addition to those that the SDK knows. */
const TRANSIENT_CODES: ReadonlySet<string> = new Set([
  'BadDigest',
  'ConditionalRequestConflict',
  'IncompleteBody',
  'InternalError',
  'OperationAborted',
  'ServiceUnavailable',
])

export const EXPIRED_CODES: readonly string[] = [
  'ExpiredToken',
  'ExpiredTokenException',
  'TokenRefreshRequired',
]

/** Some stores send these statuses without a code, or with one of their own. */
const CODES_BY_STATUS: Readonly<Record<number, string>> = {
  412: 'PreconditionFailed',
  416: 'InvalidRange',
  501: 'NotImplemented',
}

const EXPLANATIONS: readonly Explanation[] = [
  {
    codes: ['NotImplemented', 'MethodNotAllowed', 405],
    cause: 'the object store does not support this request or one of its headers',
    hint: 'Use an object store or gateway that supports this request. See docs/guides/archive-stores.md for the required S3 operations.',
  },
  {
    codes: ['RequestTimeTooSkewed', 'RequestExpired'],
    cause: 'the clock skew between this machine and the object store is too large',
    hint: CLOCK_HINT,
  },
  {
    codes: ['InvalidObjectState'],
    cause: 'the object is in cold storage, such as Glacier, and cannot be read',
    hint: "Restore the objects with 'aws s3api restore-object', and exclude the archive from the lifecycle rule that changes their storage class.",
  },
  {
    codes: ['NoSuchBucket'],
    cause: 'the bucket does not exist',
    hint: 'Create the bucket, or correct its name. For an object store other than AWS S3, add ?endpoint=https://HOST to the URL.',
  },
  {
    codes: [
      'AuthorizationHeaderMalformed',
      'IllegalLocationConstraintException',
      'InvalidRegion',
      'InvalidRegionName',
      'PermanentRedirect',
    ],
    cause: 'the bucket is in another region',
    hint: "Specify the bucket's region with ?region= in the URL, or set AWS_REGION. If you specify an endpoint, it must match that region.",
  },
  {
    codes: ['TemporaryRedirect', 301, 302, 303, 307, 308],
    cause: 'the endpoint responded with a redirect, which a signed request cannot follow',
    hint: "Use the final address as the endpoint, with https:// if the object store requires it, and specify the bucket's region.",
  },
  {
    codes: EXPIRED_CODES,
    cause: 'the session token has expired',
    hint: 'Refresh the temporary credentials. AWS_SESSION_TOKEN cannot be refreshed while the process is running, so use a role, a profile or a `credentials` function instead.',
  },
  {
    codes: ['InvalidToken', 'InvalidTokenId'],
    cause: 'the session token is not valid',
    hint: 'Check that AWS_SESSION_TOKEN matches the access key. If you use a long-term access key, unset AWS_SESSION_TOKEN.',
  },
  {
    codes: ['InvalidAccessKeyId'],
    cause: 'the object store does not recognize the access key',
    hint: 'Check that the credentials are for this object store. For an object store other than AWS S3, add ?endpoint=https://HOST to the URL.',
  },
  {
    codes: ['SignatureDoesNotMatch'],
    cause: 'the secret key is wrong, or the request was modified in transit',
    hint: 'Check the secret access key, and make sure that no proxy rewrites the path or the Host header.',
  },
  {
    codes: ['QuotaExceeded', 'XMinioAdminBucketQuotaExceeded', 'XMinioStorageFull', 507],
    cause: 'the object store is full, or the bucket has reached its quota',
    hint: "Free up space or raise the quota. To delete old backups, run 'quorumlite archive prune'.",
  },
  {
    codes: ['SlowDown', 'ThrottlingException', 429],
    cause: 'the object store is throttling requests',
    hint: "Try again later. If the problem persists, raise the object store's rate limit, or increase the `everyMs` and `ltxEveryMs` intervals.",
  },
  {
    codes: ['EntityTooLarge', 413],
    cause: 'the request is too large for the object store or a proxy in front of it',
    hint: 'Raise the request size limit to at least 100 MiB. In nginx, set client_max_body_size.',
  },
  {
    codes: ['XMinioInvalidObjectName', 'XMinioInvalidResourceName', 'KeyTooLongError'],
    cause: 'the object store does not accept this object key',
    hint: 'Use a short path in the archive URL, containing only letters, digits, dashes and single slashes.',
  },
  {
    codes: [407],
    cause: 'the proxy requires authentication',
    hint: "Set HTTPS_PROXY or HTTP_PROXY to http://USER:PASSWORD@HOST:PORT, or add the object store's host to NO_PROXY.",
  },
  {
    codes: ['AccessDenied', 'AllAccessDisabled'],
    cause: 'the credentials do not have permission for this request',
    hint: 'Reading requires s3:ListBucket and s3:GetObject. Writing also requires s3:PutObject, and retention requires s3:DeleteObject. If the bucket uses a KMS key, you also need permission to use that key. If its policy requires an encryption header, add ?sse= to the URL.',
  },
]

const CERTIFICATE_FAILURE = /CERT|^UNABLE_TO_VERIFY_|^INVALID_CA$/

/** The error code of S3 in a response, or `''`. */
export function errorCodeOf(status: number, { Code }: ServiceError): string {
  return (
    CODES_BY_STATUS[status] ?? (typeof Code === 'string' && /^[\w.]{1,64}$/.test(Code) ? Code : '')
  )
}

/**
 * Creates the error for a failed response. `what` describes the request. The store's own message is
 * left out, because some stores repeat the access key in it.
 */
export function responseError(
  what: string,
  { statusCode: status, headers }: { statusCode: number; headers: Record<string, string> },
  code: string,
  sdk: Sdk,
): QuorumliteError {
  const answer = { name: code, message: '', $metadata: { httpStatusCode: status } }
  const isTransient =
    sdk.isThrottlingError(answer) ||
    sdk.isTransientError(answer) ||
    TRANSIENT_CODES.has(code) ||
    status === 408 ||
    (status >= 500 && status !== 501)
  const error = (cause?: string, hint?: string): QuorumliteError => {
    const returned = `${what} returned ${status} ${code}`.trim()
    const message = cause ? `${returned}: ${cause}` : returned
    const kind = isTransient ? 'ARCHIVE_UNAVAILABLE' : 'ARCHIVE_REFUSED'
    return new QuorumliteError(kind, message, hint ? { hint } : {})
  }
  // Some stores report a wrong clock as a wrong signature or a missing permission. Requests are signed
  // with the system's time, so this uses Date and not the injected clock.
  const aheadMs = Date.now() - Date.parse(headers['date'] ?? '')
  if ([400, 401, 403].includes(status) && Math.abs(aheadMs) > CLOCK_SKEW_MS_MAX) {
    const minutes = `${Math.round(Math.abs(aheadMs) / 60_000)} minutes`
    const side = aheadMs > 0 ? 'ahead of' : 'behind'
    return error(`this machine's clock is ${minutes} ${side} the object store's clock`, CLOCK_HINT)
  }
  const known =
    EXPLANATIONS.find(({ codes }) => codes.includes(code)) ??
    EXPLANATIONS.find(({ codes }) => codes.includes(status))
  if (known) return error(known.cause, known.hint)
  if (isTransient) return error()
  if (!code) return error('not a valid S3 response', NOT_S3_HINT)
  return error(undefined, `Look up error code ${code} in the object store's documentation or logs.`)
}

/**
 * Creates the error for a response with a success status that something other than the store has
 * sent. It is retryable, because the cause may be temporary, such as a maintenance page.
 */
export function foreignResponseError(what: string, problem: string): QuorumliteError {
  const message = `${what} returned ${problem}: not a valid S3 response`
  return new QuorumliteError('ARCHIVE_UNAVAILABLE', message, { hint: NOT_S3_HINT })
}

/** Creates the error for a request that got no response, or only a part of it. */
export function connectionError(what: string, failure: unknown, hasProxy = false): QuorumliteError {
  let inner = failure as NodeJS.ErrnoException
  while (inner.cause) inner = inner.cause as NodeJS.ErrnoException
  const code = String(inner.code ?? '')
  const reason = inner.message?.trim() || code || String(inner)
  const message = `${what} failed: ${reason}`
  if (CERTIFICATE_FAILURE.test(code)) {
    const hint =
      "Check that the endpoint has a valid TLS certificate for its host name, and that this machine's clock is correct. To trust a private CA, set AWS_CA_BUNDLE or NODE_EXTRA_CA_CERTS to its certificate file before starting the process."
    const text = `${message}: TLS certificate verification failed (${code})`
    return new QuorumliteError('ARCHIVE_REFUSED', text, { hint })
  }
  if (/wrong version number|packet length too long/.test(reason)) {
    const hint =
      'If the object store does not use TLS, specify an http:// endpoint. Otherwise, check the port.'
    const text = `${what} failed: the endpoint does not support TLS`
    return new QuorumliteError('ARCHIVE_REFUSED', text, { hint })
  }
  const hint = hasProxy
    ? "Check the proxy's address and credentials, and that it allows connections to the object store. To bypass the proxy, add the object store's host to NO_PROXY."
    : code === 'ENOTFOUND'
      ? "Check the endpoint's host name, the region, and this machine's DNS configuration."
      : undefined
  return new QuorumliteError('ARCHIVE_UNAVAILABLE', message, hint ? { hint } : {})
}
