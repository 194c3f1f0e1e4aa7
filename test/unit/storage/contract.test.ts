import { describe, it } from 'vitest'

import { storageContract } from '../../conformance/storage-cases.ts'
import { levelFixture, memoryFixture, simulatedFixture } from './fixtures.ts'

describe.each([
  { implementation: 'LevelDB', create: levelFixture },
  { implementation: 'the simulated disk', create: simulatedFixture },
  { implementation: 'memory-level, as an example of a custom database', create: memoryFixture },
])('storage on $implementation', ({ create }) => {
  for (const { name, run } of storageContract) {
    it(name, () => run(create))
  }
})
