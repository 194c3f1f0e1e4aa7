import { systemRandom } from '@quorumlite/runtime'
import { generateKey } from '@quorumlite/transport'

/** The text of a new archive key. Reading a key file takes real time, in which a virtual clock would run ahead. */
export function newArchiveKey(): string {
  return generateKey({ prefix: 'qla_', name: 'archive key', hint: '' }, systemRandom)
}
