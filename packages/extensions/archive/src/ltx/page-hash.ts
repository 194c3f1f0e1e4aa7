import { loadHashes } from './libraries.ts'

/**
 * The hash of a page, as the nodes compute it. The checksum of a database is the XOR of the hashes
 * of its pages.
 */
export async function hashPage(pgno: number, page: Uint8Array): Promise<bigint> {
  const { xxhash3 } = await loadHashes()
  return BigInt(`0x${await xxhash3(page, pgno, 0)}`)
}

export function toChecksum(sum: bigint): string {
  return sum.toString(16).padStart(16, '0')
}
