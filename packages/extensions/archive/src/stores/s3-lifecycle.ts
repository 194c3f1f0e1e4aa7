// Checks a bucket's lifecycle rules against the needs of an archive. Without a rule, a versioned
// bucket keeps everything that the archiver has deleted, and listings slow down as they pass it.

import type { LifecycleRule } from '@quorumlite/archive/vendor/aws'
import type { QuorumliteError } from '@quorumlite/wire'
import type { S3Requests } from './s3-requests.ts'
import type { BucketLocation } from './store-location.ts'

const GUIDE = 'See "Versioned buckets" in docs/guides/archive-stores.md'
/** A store that lacks these operations may answer with any document, which has no settings then. */
const QUICK = { root: '\\w+', isPatient: false }

/** Describes what is wrong with the rules. Settings that cannot be read count as right. */
export async function findLifecycleProblems(
  requests: S3Requests,
  { bucket, prefix }: BucketLocation,
): Promise<string[]> {
  const [rules, isVersioned] = await Promise.all([
    readRules(requests).catch(unlessUnreadable),
    readIsVersioned(requests).catch(unlessUnreadable),
  ])
  if (!rules) return []
  const enabled = rules.filter(({ Status }) => Status === 'Enabled')
  const problems = enabled
    .filter((rule) => expiresCurrentObjects(rule, prefix))
    .map(
      ({ ID = '' }) =>
        `the lifecycle rule ${JSON.stringify(ID)} of bucket ${bucket.name} expires current objects of the archive, which makes backups unrestorable. ${GUIDE}`,
    )
  const covering = enabled.filter((rule) => coversAll(rule, prefix))
  const missing = [
    !covering.some(expiresAllVersions) && 'noncurrent versions',
    !covering.some(({ Expiration }) => Expiration?.ExpiredObjectDeleteMarker) && 'delete markers',
  ].filter(Boolean)
  if (isVersioned && missing.length > 0)
    problems.push(
      `bucket ${bucket.name} is versioned, but no lifecycle rule expires the archive's ${missing.join(' and ')}, so the bucket keeps growing and listings slow down. ${GUIDE}`,
    )
  return problems
}

async function readRules(requests: S3Requests): Promise<LifecycleRule[]> {
  const { output } = await requests.send({
    name: ['GET', '?lifecycle'],
    command: (sdk, Bucket) => new sdk.GetBucketLifecycleConfigurationCommand({ Bucket }),
    expected: ['NoSuchLifecycleConfiguration'],
    ...QUICK,
  })
  return output?.Rules ?? []
}

async function readIsVersioned(requests: S3Requests): Promise<boolean> {
  const { output } = await requests.send({
    name: ['GET', '?versioning'],
    command: (sdk, Bucket) => new sdk.GetBucketVersioningCommand({ Bucket }),
    ...QUICK,
  })
  // A bucket whose versioning is suspended still gets delete markers.
  return output?.Status === 'Enabled' || output?.Status === 'Suspended'
}

function unlessUnreadable(error: QuorumliteError): undefined {
  if (error.code !== 'ARCHIVE_REFUSED' && error.code !== 'ARCHIVE_UNAVAILABLE') throw error
  return undefined
}

/** With `NewerNoncurrentVersions`, each deleted object would keep a version, and so its marker. */
function expiresAllVersions({ NoncurrentVersionExpiration: expiry }: LifecycleRule): boolean {
  return !!expiry?.NoncurrentDays && !expiry.NewerNoncurrentVersions
}

/** The archive's objects have no tags. A rule for a longer prefix is taken to be for other data. */
function expiresCurrentObjects(rule: LifecycleRule, prefix: string): boolean {
  const { Expiration } = rule
  const expires = !!(Expiration?.Days ?? Expiration?.Date)
  return expires && !hasTags(rule) && prefix.startsWith(prefixOf(rule))
}

function coversAll(rule: LifecycleRule, prefix: string): boolean {
  const { ObjectSizeGreaterThan, ObjectSizeLessThan } = rule.Filter?.And ?? rule.Filter ?? {}
  const hasSizes = !!(ObjectSizeGreaterThan ?? ObjectSizeLessThan)
  return !hasSizes && !hasTags(rule) && prefix.startsWith(prefixOf(rule))
}

function hasTags({ Filter }: LifecycleRule): boolean {
  return !!(Filter?.Tag?.Key ?? Filter?.And?.Tags?.length)
}

function prefixOf(rule: LifecycleRule): string {
  return rule.Filter?.And?.Prefix ?? rule.Filter?.Prefix ?? rule.Prefix ?? ''
}
