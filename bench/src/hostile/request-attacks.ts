// Floods of requests that the replica's thread answers by itself, so that they compete with its
// heartbeats.

import { clusterOf } from '@quorumlite/cluster'
import { type Attack, concurrently, type Target } from '@quorumlite/harness/hostile/attack'
import type { AccessRole, ClientRequestBody } from '@quorumlite/wire'

const DATABASES = 2000
const STREAMS = 4
const REQUESTS_PER_STREAM = 1000

export const REQUEST_ATTACKS: readonly Attack[] = [
  flood({ kind: 'listDatabases', value: {} }),
  flood({ kind: 'status', value: {} }),
  flood({ kind: 'metrics', value: {} }, 'read'),
  flood({ kind: 'listAccess', value: {} }, 'admin'),
]

/** `role` is for all databases. Without it, the token has no role at all. */
function flood(body: ClientRequestBody, role?: AccessRole): Attack {
  return {
    name: `flood of ${body.kind}`,
    isAloneOnly: true,
    async run(target) {
      const token = await prepare(target, body.kind.toLowerCase(), role)
      await concurrently(STREAMS, async () => {
        const raw = await target.connectRaw(token)
        await target.repeat(REQUESTS_PER_STREAM, () => raw.request(body))
      })
    },
  }
}

/** Creates the databases, and returns a token of the principal. */
async function prepare(target: Target, principal: string, role?: AccessRole): Promise<string> {
  await using client = await target.connect()
  const missing = DATABASES - (await client.databases()).length
  await concurrently(missing, (i) => client.createDatabase(`tenant-${i}`, { ifNotExists: true }))
  const { access } = clusterOf(client)
  await access.grant(principal, role ?? 'read', '*')
  if (!role) await access.revokeGrant(principal, '*')
  return (await access.createToken(principal)).token
}
