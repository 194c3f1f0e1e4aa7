import type { RequestKey } from '../../generated/messages.js'

/** The first cluster version with random session ids, and with fingerprints in stored results. */
export const REQUEST_IDENTITY_VERSION = 6

/** Returns the key of the write at `position` among the coalesced writes that `key` identifies. */
export function keyAt(key: RequestKey, position: number): RequestKey {
  const { session, lowWatermark } = key
  const sequenceNumber = key.sequenceNumber + position
  const fingerprint = key.fingerprints?.[position]
  if (fingerprint === undefined) return { session, sequenceNumber, lowWatermark }
  return { session, sequenceNumber, lowWatermark, fingerprints: [fingerprint] }
}
