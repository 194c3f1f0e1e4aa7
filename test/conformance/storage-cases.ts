// The conformance suite of storage implementations, independent of a test framework.
//
//   for (const { name, run } of storageContract) it(name, () => run(openMyFixture))

import { checkpointCases } from './storage-checkpoint-cases.ts'
import type { StorageContractCase } from './storage-fixtures.ts'
import { installCases } from './storage-install-cases.ts'
import { logCases } from './storage-log-cases.ts'
import { nodeCases } from './storage-node-cases.ts'

export const storageContract: readonly StorageContractCase[] = [
  ...nodeCases,
  ...logCases,
  ...checkpointCases,
  ...installCases,
]
