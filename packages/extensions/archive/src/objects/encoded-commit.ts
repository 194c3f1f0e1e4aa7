// The layout of a commit as the nodes encode it. See "Commits" in docs/reference/formats.md.

import { COMMIT_HEADER, DATABASE_PAGES_MAX, PAGE_BYTES, readCommitHeader } from '@quorumlite/wire'

export const PAGE_RECORD = { headerBytes: 8, raw: 1, delta: 2, gone: 3 } as const
const RANGE_HEADER_BYTES = 4

/**
 * Whether all records lie within the commit, and change only bytes within the database.
 *
 * @throws QuorumliteError FORMAT_VERSION
 */
export function isValidCommit(commit: Buffer): boolean {
  const pageCount = commit[0] === 0 ? undefined : readCommitHeader(commit)?.pageCount
  if (pageCount === undefined || pageCount > DATABASE_PAGES_MAX) return false
  for (let at: number = COMMIT_HEADER.bytes; at < commit.length;) {
    const start = at + PAGE_RECORD.headerBytes
    if (start > commit.length) return false
    const pgno = commit.readUInt32LE(at)
    const end = start + commit.readUInt16LE(at + 6)
    if (pgno < 1 || pgno > pageCount || end > commit.length) return false
    if (!isValidRecord(commit.readUInt16LE(at + 4), commit, start, end)) return false
    at = end
  }
  return true
}

function isValidRecord(kind: number, commit: Buffer, start: number, end: number): boolean {
  if (kind === PAGE_RECORD.raw) return end - start === PAGE_BYTES
  if (kind !== PAGE_RECORD.delta) return kind === PAGE_RECORD.gone && end === start
  let at = start
  while (at + RANGE_HEADER_BYTES <= end) {
    const length = commit.readUInt16LE(at + 2)
    if (commit.readUInt16LE(at) + length > PAGE_BYTES) return false
    at += RANGE_HEADER_BYTES + length
  }
  return at === end
}
