import type { ArchiveSettings } from '@quorumlite/archive'
import type { GatewayArchive } from '@quorumlite/http'
import { openArchive } from './archive.ts'

/** Opens the archive for each request, so that a wrong URL fails those, and not the start of a node. */
export function toGatewayArchive({ url, credentials, keys }: ArchiveSettings): GatewayArchive {
  const open = () => openArchive(url, { credentials, keys })
  return {
    list: async (options) => (await open()).list(options),
    restoreInto: async (client, name, options) => (await open()).restoreInto(client, name, options),
  }
}
