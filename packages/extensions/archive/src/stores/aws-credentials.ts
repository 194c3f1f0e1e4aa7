// Finds the credentials for S3: in the options, in the environment, or with the SDK's provider chain.

import { QuorumliteError } from '@quorumlite/wire'
import type { S3Credentials, StoreOptions } from '../api/options.ts'
import { createHandler } from './aws-connections.ts'
import type { Profile, Sdk } from './aws-sdk.ts'

/** A failure of a credential service that the user has configured, which may be back soon. */
export class CredentialServiceError extends QuorumliteError {}

type SdkError = Parameters<Sdk['isTransientError']>[0]

/** The inactivity timeout for requests to STS and SSO. */
const SERVICE_TIMEOUT_MS = 8_000
const SERVICE_VARIABLES = [
  'AWS_CONTAINER_CREDENTIALS_FULL_URI',
  'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI',
  'AWS_WEB_IDENTITY_TOKEN_FILE',
]
const SERVICE_SETTINGS = [
  'credential_process',
  'login_session',
  'role_arn',
  'sso_session',
  'sso_start_url',
]
const CREDENTIALS_HINT =
  'Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE. Alternatively, assign a role to the instance, pod or container, or pass the `credentials` option.'

/**
 * The SDK caches and renews credentials. All stores of this thread share its provider, while the
 * environment stays the same.
 */
let chain: { readonly environment: string; provide(): Promise<S3Credentials> } | undefined

/**
 * Resolves with the given credentials, or else the keys in the environment, or else the credentials
 * of a profile, a web identity, a container or an instance.
 *
 * @throws QuorumliteError ARCHIVE_UNAVAILABLE if a service that issues credentials has failed;
 *   ARCHIVE_REFUSED if there is none, or it has denied the request
 */
export async function findCredentials(
  given: StoreOptions['credentials'],
  aws: { readonly sdk: Sdk; readonly profile: Profile; readonly region: string },
): Promise<S3Credentials> {
  const found: Partial<S3Credentials> | undefined =
    typeof given === 'function'
      ? await fromFunction(given)
      : (given ?? fromEnvironment() ?? (await fromChain(aws.sdk, aws.profile, aws.region)))
  const [accessKeyId, secretAccessKey, sessionToken] = [
    found?.accessKeyId,
    found?.secretAccessKey,
    found?.sessionToken,
  ].map((text) => text?.trim() ?? '') as [string, string, string]
  // Invalid characters are rejected here, because the error for an invalid header could reveal the
  // credentials.
  if (!accessKeyId || !secretAccessKey || /[^ -~]/.test(accessKeyId + sessionToken))
    throw new QuorumliteError('ARCHIVE_REFUSED', 'no valid credentials for the archive', {
      hint: CREDENTIALS_HINT,
    })
  return { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) }
}

/** Discards the cached credentials. Call it when a store has rejected them as expired. */
export function forgetCredentials(): void {
  chain = undefined
}

async function fromFunction(
  provide: () => S3Credentials | Promise<S3Credentials>,
): Promise<S3Credentials> {
  try {
    return await provide()
  } catch (cause) {
    const message = `the archive's credentials function failed: ${String(cause)}`
    const hint =
      'Check the function passed as `credentials`, and the service that it fetches credentials from.'
    throw new CredentialServiceError('ARCHIVE_UNAVAILABLE', message, { cause, hint })
  }
}

/** The SDK's chain would skip these keys if AWS_PROFILE is set, unlike the AWS CLI. */
function fromEnvironment(): S3Credentials | undefined {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = process.env
  if (!accessKeyId || !secretAccessKey) return undefined
  return { accessKeyId, secretAccessKey, sessionToken: process.env['AWS_SESSION_TOKEN'] }
}

async function fromChain(sdk: Sdk, profile: Profile, region: string): Promise<S3Credentials> {
  const variables = Object.entries(process.env).filter(([name]) => /^(AWS_|HOME$)/.test(name))
  const environment = JSON.stringify(variables)
  if (chain?.environment !== environment) {
    const provide = sdk.defaultProvider({
      // Another program may renew the keys in the profile's files.
      ignoreCache: true,
      // S3Requests repeats the attempts that fail at an instance or container.
      maxRetries: 0,
      // The SDK uses this handler for STS and SSO, and not for the local services of an instance
      // or container.
      clientConfig: { requestHandler: createHandler(sdk, profile, SERVICE_TIMEOUT_MS) },
      parentClientConfig: { region },
    })
    chain = { environment, provide }
  }
  try {
    return await chain.provide()
  } catch (cause) {
    throw cause instanceof QuorumliteError ? cause : chainError(sdk, profile, cause as SdkError)
  }
}

/**
 * The chain reports a container or instance service that is down in the same way as having no
 * source at all. So the configuration decides whether a later attempt may succeed.
 */
function chainError(sdk: Sdk, profile: Profile, cause: SdkError): QuorumliteError {
  const { env } = process
  const named = env['AWS_PROFILE'] ? ` (AWS_PROFILE is ${env['AWS_PROFILE']})` : ''
  const message = `no credentials found for the archive${named}: ${cause.message || cause.name}`
  const status = cause.$metadata?.httpStatusCode ?? 500
  const isDenied = status < 500 && !sdk.isThrottlingError(cause) && !isProviderDown(sdk, cause)
  const service =
    SERVICE_SETTINGS.find((name) => profile[name]) ?? SERVICE_VARIABLES.find((name) => env[name])
  if (service && !isDenied)
    return new CredentialServiceError('ARCHIVE_UNAVAILABLE', message, {
      hint: `Check that the credential service configured by ${service} is running and reachable, and that it grants this machine a role.`,
    })
  const mayBeInstance = !isDenied && (env['AWS_EC2_METADATA_DISABLED'] || 'false') === 'false'
  const code = mayBeInstance ? 'ARCHIVE_UNAVAILABLE' : 'ARCHIVE_REFUSED'
  return new QuorumliteError(code, message, { hint: CREDENTIALS_HINT })
}

/** STS answers with status 400 if it cannot reach the provider of a web identity. */
function isProviderDown(sdk: Sdk, error: SdkError): boolean {
  return sdk.isTransientError(error) || error.name.startsWith('IDPCommunicationError')
}
