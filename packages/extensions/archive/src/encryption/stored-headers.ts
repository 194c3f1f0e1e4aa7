// Finds the objects of an archive and reads their encryption headers. These functions work on the
// underlying store, which holds the ciphertext.

import { unlessMissing } from '../api/archive-error.ts'
import { ACCEPTED_FOLDER, NODES_FOLDER, TIMELINE_ID } from '../objects/object-layout.ts'
import { folderOf, PACKS_FOLDER } from '../objects/pack.ts'
import { readBytes, type ObjectStore } from '../stores/object-store.ts'
import { collect, mapAhead } from '../waiting.ts'
import { CIPHER_HEADER_BYTES, parseHeader, type ObjectHeader } from './object-cipher.ts'
import { README_BYTES_MAX, README_KEY, sealOf } from './readme-object.ts'

export interface StoredHeader {
  readonly key: string
  /** Undefined if the object is not encrypted, or its header is damaged. */
  readonly header: ObjectHeader | undefined
}

/** The deepest folder of a timeline is `db/NAME~ID/ltx/0/`. */
const FOLDER_DEPTH_MAX = 4
/**
 * Several objects are sampled, because the first may be damaged, or retention may be deleting it.
 */
const SAMPLES_PER_TIMELINE = 3

/**
 * Whether an encrypted archive encrypts the object with this name. The other objects below the URL
 * contain no user data, and stay plain.
 */
export function isEncryptedKey(key: string): boolean {
  return key.startsWith(NODES_FOLDER) || key.startsWith(ACCEPTED_FOLDER) || isInTimeline(key)
}

/**
 * Reads the encryption header of an object, or the seal of README.txt. Resolves with undefined if
 * the object is missing.
 */
export async function readHeader(
  store: ObjectStore,
  key: string,
): Promise<StoredHeader | undefined> {
  const isReadme = key === README_KEY
  const range = { offset: 0, length: isReadme ? README_BYTES_MAX : CIPHER_HEADER_BYTES }
  const start = await readBytes(store, key, range).catch(unlessMissing)
  return start && { key, header: parseHeader(key, isReadme ? sealOf(start) : start) }
}

/**
 * The headers of the first objects of each timeline. They tell how an archive is encrypted if
 * README.txt is lost.
 */
export async function sampleHeaders(store: ObjectStore): Promise<StoredHeader[]> {
  const sample = async (folder: string): Promise<StoredHeader[]> => {
    const samples: StoredHeader[] = []
    for await (const key of listBelow(store, folder)) {
      const stored = await readHeader(store, key)
      if (stored && samples.push(stored) === SAMPLES_PER_TIMELINE) break
    }
    return samples
  }
  const folders = (await collect(store.list(''))).filter(isInTimeline)
  return (await collect(mapAhead(folders, store.concurrency, sample))).flat()
}

/**
 * The keys of all objects that an encrypted archive encrypts. The catalogs of a timeline come
 * before its other objects.
 */
export async function* listEncryptedKeys(store: ObjectStore): AsyncGenerator<string> {
  for await (const folder of store.list(''))
    if (isEncryptedKey(folder)) yield* listBelow(store, folder)
}

/** Lists the keys of all objects in a folder and below it. */
export async function* listBelow(
  store: ObjectStore,
  folder: string,
  depth = 0,
): AsyncGenerator<string> {
  const hasPacks = folder === folderOf(folder)
  for await (const name of store.list(folder)) {
    // S3 allows empty names, `.` and `..`. In a path or a URL they would lead to another folder.
    if (/^\.{0,2}\/?$/.test(name) || (hasPacks && name === PACKS_FOLDER)) continue
    if (!name.endsWith('/')) yield folder + name
    else if (depth < FOLDER_DEPTH_MAX) yield* listBelow(store, folder + name, depth + 1)
  }
  // The first pack of a folder may have been written while its other objects were listed.
  if (hasPacks) yield* listBelow(store, folder + PACKS_FOLDER, depth + 1)
}

function isInTimeline(key: string): boolean {
  return TIMELINE_ID.test(key.slice(0, Math.max(0, key.indexOf('/'))))
}
