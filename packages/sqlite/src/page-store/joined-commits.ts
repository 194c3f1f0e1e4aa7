// Reads the encoded commits of an overlay. The byte tables are in wasm/include/quorumlite.h.
import { ENTRY_FLAG_FRAGMENTED, ENTRY_HEADER_BYTES, RECORD_HEADER_BYTES } from '../module/abi.ts'

const FLAGS_AT = 1
const RECORD_COUNT_AT = 8
const LENGTH_AT = 12
const CHECKSUM_AFTER_AT = 24
const RECORD_LENGTH_AT = 6

/**
 * Joins consecutive encoded commits, whose page numbers ascend, into one fragmented commit: the
 * arguments of `stageFragment` and `applyStaged`.
 */
export class JoinedCommits {
  readonly header: Uint8Array = new Uint8Array(ENTRY_HEADER_BYTES)

  /** Adds the next commit to `header`, and returns its page records as a fragment. */
  add(commit: Uint8Array): Uint8Array {
    const fragment = commit.subarray(ENTRY_HEADER_BYTES)
    const header = viewOf(this.header)
    const increase = (at: number, by: number): void =>
      header.setUint32(at, header.getUint32(at, true) + by, true)
    if (this.header[FLAGS_AT] === 0) {
      this.header.set(commit.subarray(0, ENTRY_HEADER_BYTES))
      this.header[FLAGS_AT] = ENTRY_FLAG_FRAGMENTED
    } else {
      increase(RECORD_COUNT_AT, viewOf(commit).getUint32(RECORD_COUNT_AT, true))
      increase(LENGTH_AT, fragment.length)
      this.header.set(commit.subarray(CHECKSUM_AFTER_AT, ENTRY_HEADER_BYTES), CHECKSUM_AFTER_AT)
    }
    return fragment
  }
}

/** The numbers of the pages that an encoded commit has records for. */
export function* changedPagesOf(commit: Uint8Array): Generator<number> {
  const view = viewOf(commit)
  for (let at = ENTRY_HEADER_BYTES; at < commit.length;) {
    yield view.getUint32(at, true)
    at += RECORD_HEADER_BYTES + view.getUint16(at + RECORD_LENGTH_AT, true)
  }
}

function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length)
}
