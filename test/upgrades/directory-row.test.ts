import { expect, test } from 'vitest'
import { decodeDirectory, encodeDirectory } from '../../packages/storage/src/rows/rows.ts'

// The previous release opens only format 3.
test.each([
  [{}, 3],
  [{ foundingVersion: 1 }, 3],
  [{ foundingVersion: 2 }, 4],
  [{ foundingVersion: 1, clusterVersion: 2 }, 4],
])('an identity with %o is written in format %i', (versions, format) => {
  const identity = { nodeId: 1, clusterId: '00', peerId: 'peer', members: [], ...versions }
  const journal = { first: 1, last: 1, lastRecord: 0 }
  const row = encodeDirectory({ storageId: 'id', identity, journal }, 1)
  expect(row[4]).toBe(format)
  expect(decodeDirectory(row).identity).toEqual(identity)
})
