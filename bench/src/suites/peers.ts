import { measureInserts, type InsertLoad } from '../inserts.ts'
import { findPeers } from '../peers/find-peers.ts'
import type { Suite } from '../suite.ts'

const LOADS: readonly InsertLoad[] = [1, 16, 64].map((callers) => ({ callers, connections: 1 }))

export const peers: Suite = {
  name: 'peers',
  summary: 'inserts compared with a running etcd or dqlite (--etcd, --dqlite)',
  async run(options) {
    const found = await findPeers(options)
    if (found.length > 0) return measureInserts(options, LOADS, found)
    options.remark('There is no peer to compare with: use --etcd or --dqlite.')
    return []
  },
}
