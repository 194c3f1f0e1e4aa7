// The changes of a directory, as the scanner finds them and the cluster stores them.

import { constants } from 'node:fs'

/** Files are compared and stored in blocks of this size, which is SQLite's default page size. */
export const BLOCK_BYTES = 4_096

/**
 * A path relative to the directory, with one character for each byte (Latin-1), because the names
 * of Linux need not be UTF-8. The directory itself is `ROOT`.
 */
export type Path = string
export const ROOT: Path = '.'

/** What a path names: a directory, a regular file or a symbolic link. */
export interface Attributes {
  /** The type and the permissions, as `stat` reports them, without setuid and setgid. */
  readonly mode: number
  /** The size of a regular file, otherwise 0. */
  readonly size: number
  /** The modification time of a regular file, otherwise 0. */
  readonly mtimeMs: number
  /** The target of a symbolic link, otherwise empty. */
  readonly target: Path
}

export interface EntryRecord extends Attributes {
  /** The number under which the blocks of a regular file are stored, otherwise 0. It survives a rename. */
  readonly fileId: number
}

/** Receives the changes of one snapshot. A later change replaces an earlier one of the same subject. */
export interface ChangeSink {
  newFileId(): number
  /** Without a record, the path was removed. */
  setEntry(path: Path, record: EntryRecord | undefined): void
  /** `data` is padded with zeros, and is only valid during the call. */
  setBlock(fileId: number, number: number, hash: bigint, data: Buffer): void
  truncate(fileId: number, blockCount: number): void
  /** Resolves when the sink can take more changes. */
  makeRoom(): Promise<void>
}

/** A sink that stores nothing, for scans that only have to learn what a directory holds. */
export class DiscardingSink implements ChangeSink {
  hasChanges = false

  newFileId(): number {
    return 0
  }

  setEntry(): void {
    this.hasChanges = true
  }

  setBlock(): void {
    this.hasChanges = true
  }

  truncate(): void {
    this.hasChanges = true
  }

  async makeRoom(): Promise<void> {}
}

export interface StoredBlock {
  readonly id: number
  readonly hash: bigint
}

/** The changes that lead from one snapshot, or from an empty directory, to a later snapshot. */
export interface StoredChanges {
  /** A path without a record was removed. */
  readonly entries: ReadonlyMap<Path, EntryRecord | undefined>
  /** The changed blocks by the id of their file, and by their number in it. */
  readonly blocks: ReadonlyMap<number, ReadonlyMap<number, StoredBlock>>
  /** Returns the data of blocks by their ids, without the zeros at their ends. */
  readBlocks(ids: readonly number[]): Promise<ReadonlyMap<number, Uint8Array>>
}

export const PERMISSION_BITS = 0o1777

export function kindOf(mode: number): 'directory' | 'file' | 'link' | 'other' {
  const type = mode & constants.S_IFMT
  if (type === constants.S_IFDIR) return 'directory'
  if (type === constants.S_IFREG) return 'file'
  return type === constants.S_IFLNK ? 'link' : 'other'
}

export function blockCountOf(size: number): number {
  return Math.ceil(size / BLOCK_BYTES)
}

/** Converts a path to the text that people and patterns know it by. */
export function toText(path: Path): string {
  return Buffer.from(path, 'latin1').toString()
}

export function toPath(text: string): Path {
  return Buffer.from(text).toString('latin1')
}

const NAMED_PATHS_MAX = 5
const SHOWN_END_LENGTH = 150

/** Lists the first few paths for a message. */
export function describePaths(paths: readonly Path[]): string {
  const more = paths.length - NAMED_PATHS_MAX
  const names = paths.slice(0, NAMED_PATHS_MAX).map(abbreviate).join(', ')
  return more > 0 ? `${names} and ${more} more` : names
}

function abbreviate(path: Path): string {
  const text = toText(path)
  if (text.length <= 2 * SHOWN_END_LENGTH) return text
  return `${text.slice(0, SHOWN_END_LENGTH)}...${text.slice(-SHOWN_END_LENGTH)}`
}
