// LevelDB's MANIFEST: a log of changes to the set of files that are in use.

import { readLevelLog, type LogCorruption } from './leveldb-log.ts'
import { readVarint } from './varint.ts'

export interface Manifest {
  /**
   * The oldest log file whose content is not in tables yet; 0 if the database was never written to.
   */
  readonly logNumber: number
  /** The size in bytes of each table that is in use, by table number. */
  readonly tableSizes: ReadonlyMap<number, number>
  /** An invalid edit. LevelDB silently drops it if it is the last one. */
  readonly corruption: LogCorruption | undefined
}

const LOG_NUMBER = 2
const DELETED_FILE = 6
const NEW_FILE = 7

/** Fields of an edit by tag: `n` is a varint, `s` a string after its length. */
const FIELDS: Readonly<Record<number, string>> = {
  1: 's', // comparator
  [LOG_NUMBER]: 'n',
  3: 'n', // next file number
  4: 'n', // last sequence
  5: 'ns', // compaction pointer: level, key
  [DELETED_FILE]: 'nn', // level, number
  [NEW_FILE]: 'nnnss', // level, number, size, smallest and largest key
  9: 'n', // previous log number
}

export function readManifest(bytes: Uint8Array): Manifest {
  const { records, corruption } = readLevelLog(bytes)
  const live = new LiveFiles()
  for (const record of records) live.apply(record)
  return { logNumber: live.logNumber, tableSizes: live.tableSizes(), corruption }
}

/** The files that are in use after a sequence of edits. */
export class LiveFiles {
  readonly #tables = new Map<string, [number: number, size: number]>()
  #logNumber = 0

  get logNumber(): number {
    return this.#logNumber
  }

  get tableCount(): number {
    return this.#tables.size
  }

  tableSizes(): Map<number, number> {
    return new Map(this.#tables.values())
  }

  apply(edit: Uint8Array): void {
    for (const { tag, numbers } of readEdit(edit)) {
      const [first = 0, number = 0, size = 0] = numbers
      // An edit that moves a table to another level contains both a deletion and a new file.
      if (tag === LOG_NUMBER) this.#logNumber = first
      else if (tag === DELETED_FILE) this.#tables.delete(`${first}/${number}`)
      else if (tag === NEW_FILE) this.#tables.set(`${first}/${number}`, [number, size])
    }
  }
}

function* readEdit(edit: Uint8Array): Generator<{ tag: number; numbers: readonly number[] }> {
  for (let offset = 0; offset < edit.length;) {
    const { value: tag, end } = readVarint(edit, offset)
    offset = end
    const numbers: number[] = []
    for (const field of FIELDS[tag] ?? '') {
      const varint = readVarint(edit, offset)
      offset = varint.end
      if (field === 's') offset += varint.value
      else numbers.push(varint.value)
    }
    yield { tag, numbers }
  }
}
