// Loads the AWS SDK, which only archives in S3 need, and reads the settings of AWS tools.

import type * as vendor from '@quorumlite/archive/vendor/aws'

export type Sdk = typeof vendor

/** The settings of the current profile in the AWS config and credentials files. */
export type Profile = Readonly<Record<string, string | undefined>>

let sdk: Promise<Sdk> | undefined

export function loadSdk(): Promise<Sdk> {
  return (sdk ??= import('@quorumlite/archive/vendor/aws'))
}

/** In the result, an endpoint for S3 in the profile's `services` section replaces `endpoint_url`. */
export async function readProfile({ getProfileName, parseKnownFiles }: Sdk): Promise<Profile> {
  const sections = await parseKnownFiles({})
  const profile = sections[getProfileName({})] ?? {}
  const services = sections[`services.${profile['services']}`] ?? {}
  return { ...profile, endpoint_url: services['s3.endpoint_url'] ?? profile['endpoint_url'] }
}
