// A member of the cluster in mixed-cluster.mjs. The argument has the options of `open`, as JSON.

import { open } from 'quorumlite'

let snapshots = 0
const ql = await open({
  ...JSON.parse(process.argv[2]),
  logger: console,
  onEvent({ kind }) {
    if (kind === 'snapshotInstalled') snapshots++
  },
})

process.on('message', async ({ query, position }) => {
  await ql.db.local.waitFor(position)
  process.send({ rows: ql.db.local.query(query), snapshots })
})
process.send({ arch: process.arch, nodeId: ql.node.nodeId })
