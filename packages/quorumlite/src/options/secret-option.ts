import { join } from 'node:path'
import { type NodeOptions, SECRET_FILE } from '@quorumlite/node'

/** The secret with which the clients in a node's process log in. */
export function secretOf({
  secret,
  dataDir,
}: Pick<NodeOptions, 'dataDir' | 'secret'>): NonNullable<NodeOptions['secret']> {
  return secret ?? { file: join(dataDir, SECRET_FILE) }
}
