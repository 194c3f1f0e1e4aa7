import { malformed, QuorumliteError } from './errors.ts'

/** The highest protocol version of this code. */
export const PROTOCOL_VERSION = 2
/** The lowest one that it accepts from a peer. */
export const PROTOCOL_VERSION_MIN = 2

export interface VersionRange {
  readonly version: number
  readonly versionMin: number
}

export const OWN_VERSIONS: VersionRange = {
  version: PROTOCOL_VERSION,
  versionMin: PROTOCOL_VERSION_MIN,
}

/**
 * Returns the highest common version. Both sides compute the same. Throws PROTOCOL_VERSION if there is none.
 */
export function negotiate(remote: VersionRange, own: VersionRange = OWN_VERSIONS): number {
  if (remote.versionMin < 1 || remote.version < remote.versionMin) {
    throw malformed(`protocol versions ${remote.versionMin} to ${remote.version} are invalid`)
  }
  const version = Math.min(own.version, remote.version)
  if (version >= own.versionMin && version >= remote.versionMin) return version
  const older = remote.version < own.versionMin ? 'the other side' : 'this side'
  throw new QuorumliteError(
    'PROTOCOL_VERSION',
    `the other side speaks protocol versions ${remote.versionMin} to ${remote.version}, ` +
      `this side ${own.versionMin} to ${own.version}`,
    { hint: `Upgrade ${older}.` },
  )
}
