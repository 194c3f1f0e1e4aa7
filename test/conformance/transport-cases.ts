// The conformance suite of transports, independent of a test framework.
//
//   for (const { name, run } of transportContract) {
//     it(name, async () => { await using harness = await openMyHarness(); await run(harness) })
//   }

import { channelContract } from './transport-channel-cases.ts'
import { connectionContract } from './transport-connection-cases.ts'
import type { TransportContractCase } from './transport-fixtures.ts'

export const transportContract: readonly TransportContractCase[] = [
  ...channelContract,
  ...connectionContract,
]
