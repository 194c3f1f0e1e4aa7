import { PAGE_BYTES, scrubPages } from '@quorumlite/wire'

/** Returns what an export of the database in this file would contain. */
export function scrubbed(file: Uint8Array): Buffer {
  const read = (pgno: number) => file.subarray((pgno - 1) * PAGE_BYTES, pgno * PAGE_BYTES)
  const pages: Buffer[] = []
  for (const page of scrubPages(file.length / PAGE_BYTES, read))
    if (page) pages.push(Buffer.from(page))
  return Buffer.concat(pages)
}
