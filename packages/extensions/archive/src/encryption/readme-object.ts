// README.txt is the first object of every archive. In an encrypted archive it ends with a seal: the
// header of an encrypted object, in base64. Only one writer can create the object, so nodes that
// start at the same time with different keys, or with none, cannot both claim the archive.

import type { ObjectHeader } from './object-cipher.ts'

export const README_KEY = 'README.txt'
export const README: Buffer = Buffer.from(
  'This is an archive of quorumlite. Do not delete or change single objects: later states need them.\n' +
    "'quorumlite archive list URL' shows what can be restored, 'quorumlite archive prune URL' deletes old states.\n",
)
export const README_BYTES_MAX = 4096

export function sealedReadme({ bytes }: ObjectHeader): Buffer {
  const note =
    'It is encrypted: these commands need --keys FILE, and nothing can be restored without it.'
  return Buffer.concat([README, Buffer.from(`${note}\nSeal: ${bytes.toString('base64')}\n`)])
}

/** Returns the header bytes of the seal in README.txt, or an empty buffer if there is no seal. */
export function sealOf(readme: Buffer): Buffer {
  return Buffer.from(/^Seal: (\S+)$/m.exec(readme.toString('latin1'))?.[1] ?? '', 'base64')
}
