import { TIMELINE_ID } from '../objects/object-layout.ts'
import type { ObjectStore } from '../stores/object-store.ts'

/** Whether the store has the manifest or the checksums of a backup of release 0.2, and no timeline. */
export async function isBackupV1(store: ObjectStore): Promise<boolean> {
  let hasOldFile = false
  for await (const name of store.list('')) {
    if (TIMELINE_ID.test(name.slice(0, -1))) return false
    hasOldFile ||= name === 'manifest.json' || name === 'SHA256SUMS'
  }
  return hasOldFile
}
