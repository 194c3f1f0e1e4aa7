import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import type { AccessRole } from '@quorumlite/wire'
import { type OpenOptions, open, type Quorumlite } from 'quorumlite'

export interface ServedNode extends AsyncDisposable {
  readonly ql: Quorumlite
  readonly url: string
  tokenOf(principal: string, role: AccessRole, database: string): Promise<string>
}

/** A cluster of one real node, with a gateway. */
export async function serveNode(
  options: Pick<OpenOptions, 'archive' | 'limits'> = {},
): Promise<ServedNode> {
  const dataDir = makeDirectory('console')
  const ql = await open({ dataDir, bootstrap: true, http: { listen: '127.0.0.1:0' }, ...options })
  return {
    ql,
    url: ql.http!.url,
    async tokenOf(principal, role, database) {
      await ql.cluster.access.grant(principal, role, database)
      return (await ql.cluster.access.createToken(principal)).token
    },
    async [Symbol.asyncDispose]() {
      await ql.close({ drainMs: 0 })
      removeDirectory(dataDir)
    },
  }
}
