import type { StoreOptions } from '@quorumlite/archive'
import type { GatewayArchive } from '@quorumlite/http'
import { openArchive } from './archive.ts'

/** Opens the archive for each request, so that a wrong URL fails those, and not the start of a node. */
export function toGatewayArchive(
  url: string,
  credentials?: StoreOptions['credentials'],
): GatewayArchive {
  const open = () => openArchive(url, { credentials })
  return {
    list: async (options) => (await open()).list(options),
    restoreInto: async (client, name, options) => (await open()).restoreInto(client, name, options),
  }
}
