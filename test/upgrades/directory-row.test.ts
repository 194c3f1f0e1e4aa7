import { expect, test } from 'vitest'
import { decodeDirectory, encodeDirectory } from '../../packages/storage/src/rows/rows.ts'

// Release 0.2 opens formats 3 and 4, and a directory keeps them until it is converted.
test.each([
  [{}, 3],
  [{ foundingVersion: 1 }, 3],
  [{ foundingVersion: 2 }, 4],
  [{ foundingVersion: 1, clusterVersion: 2 }, 4],
])('an identity with %o is written in format %i', (versions, format) => {
  const identity = { nodeId: 1, clusterId: '00', peerId: 'peer', members: [], ...versions }
  const journal = { first: 1, last: 1, lastRecord: 0 }
  const row = encodeDirectory({ storageId: 'id', identity, journal, fanOut: undefined }, 1)
  expect(row[4]).toBe(format)
  expect(decodeDirectory(row).identity).toEqual(identity)
  expect(encodeDirectory({ storageId: 'id', identity, journal, fanOut: 128 }, 1)[4]).toBe(5)
})
