// What `open` does for its option `archive`. It imports this file only if that option is given.

import { checkArchiveOptions } from '@quorumlite/archive'
import type { BeforeFounding, MonitoredNode, NodeOptions } from '@quorumlite/node'
import type { NodeArchiveOptions } from './archive-options.ts'
import { checkArchiveBeforeFounding } from './check-before-founding.ts'
import { type NodeArchiver, startNodeArchiver } from './start-node-archiver.ts'

export interface NodeArchive {
  readonly beforeFounding: BeforeFounding
  startArchiver(node: MonitoredNode): NodeArchiver
}

/**
 * Checks the option, and starts nothing yet. A wrong URL is no error here: like a store that is
 * down, it must not keep the node from serving.
 *
 * @throws OptionError
 */
export function prepareNodeArchive(
  archive: NodeArchiveOptions,
  options: Pick<NodeOptions, 'dataDir' | 'secret' | 'signal'>,
): NodeArchive {
  const { url, member: _member, ...settings } = archive
  checkArchiveOptions({ ...settings, url: typeof url === 'string' ? '.' : url })
  return {
    beforeFounding: checkArchiveBeforeFounding(archive, options),
    startArchiver: (node) => startNodeArchiver(node, archive, options),
  }
}
