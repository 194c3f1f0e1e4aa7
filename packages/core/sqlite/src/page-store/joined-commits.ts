// Reads the encoded commits of an overlay. The byte tables are in wasm/include/quorumlite.h.
import { ENTRY_AT, ENTRY_FLAG_FRAGMENTED, ENTRY_HEADER_BYTES } from '../module/abi.ts'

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
    if (this.header[ENTRY_AT.flags] === 0) {
      this.header.set(commit.subarray(0, ENTRY_HEADER_BYTES))
      this.header[ENTRY_AT.flags] = ENTRY_FLAG_FRAGMENTED
    } else {
      increase(ENTRY_AT.recordCount, viewOf(commit).getUint32(ENTRY_AT.recordCount, true))
      increase(ENTRY_AT.length, fragment.length)
      this.header.set(
        commit.subarray(ENTRY_AT.checksumAfter, ENTRY_HEADER_BYTES),
        ENTRY_AT.checksumAfter,
      )
    }
    return fragment
  }
}

function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length)
}
