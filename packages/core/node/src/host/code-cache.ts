// Compiling the replica worker is the largest part of a node's startup, so V8's bytecode is cached
// on disk. This follows Node's own compile cache, which Node 20 lacks, and uses its environment
// variables: https://nodejs.org/api/module.html#module-compile-cache
//
// V8 runs cached bytecode without verifying it. A file is therefore used only if no other user can
// have written it, and if its checksum matches. Any failure just means a slower startup.

import { closeSync, constants, fstatSync, lstatSync, openSync, type Stats } from 'node:fs'
import { lstat, mkdir, readdir, rename, unlink, writeFile } from 'node:fs/promises'
import { createHash, randomUUID } from 'node:crypto'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Script } from 'node:vm'
import { crc32 } from 'node:zlib'
import { allocateTemporary, readTemporary, type TemporaryBuffer } from '@quorumlite/runtime'

const WRAPPER = { start: '(function (exports, require) {', end: '\n})' }
const CHECKSUM_BYTES = 4
/** There is one file for each combination of quorumlite and Node.js versions. */
const FILES_MAX = 8
const FILE_NAME = /^[\da-f]{64}(\.[\da-f-]+)?$/

export interface CachedModule<Exports> {
  readonly exports: Exports
  /** Stores the functions that have been compiled so far, unless the cache was used. Never rejects. */
  readonly saveCache: () => Promise<void>
}

/** Returns undefined if the cache is disabled, or if the platform has no file owners or no V8 cache. */
export function codeCacheDirectory(env: NodeJS.ProcessEnv = process.env): string | undefined {
  const isNode = !('bun' in process.versions || 'deno' in process.versions)
  if (!isNode || !process.geteuid || env['NODE_DISABLE_COMPILE_CACHE']) return undefined
  return join(env['NODE_COMPILE_CACHE'] || tmpdir(), `quorumlite-code-cache-${process.geteuid()}`)
}

/** Loads a CommonJS bundle that contains only ASCII characters and no `import()`. */
export function requireCached<Exports>(
  path: string,
  directory: string | undefined,
): CachedModule<Exports> {
  const require = createRequire(path)
  if (!directory) return { exports: require(path) as Exports, saveCache: async () => undefined }
  using source = readWrapped(path)
  const filename = pathToFileURL(path).href
  const key = createHash('sha256').update(`${process.version} ${process.arch} ${filename}`)
  const name = key.update(source).digest('hex')
  using stored = readCache(directory, name)
  const cachedData = stored && verified(stored)
  const script = new Script(source.toString('latin1'), { filename, cachedData })
  const exports = {} as Exports
  const run = script.runInThisContext() as (exports: Exports, require: NodeJS.Require) => void
  run(exports, require)
  const isCached = cachedData !== undefined && !script.cachedDataRejected
  const saveCache = async (): Promise<void> => {
    if (!isCached) await writeCache(directory, name, script).catch(() => undefined)
  }
  return { exports, saveCache }
}

function readWrapped(path: string): TemporaryBuffer {
  const { start, end } = WRAPPER
  using file = readTemporary(path)
  const source = allocateTemporary(start.length + file.length + end.length)
  source.set(file, source.write(start))
  source.write(end, start.length + file.length)
  return source
}

/** Returns the bytecode in a cache file, unless the file is corrupt. */
function verified(stored: Buffer): Buffer | undefined {
  const data = stored.subarray(0, -CHECKSUM_BYTES)
  return data.length > 0 && stored.readUInt32LE(data.length) === crc32(data) ? data : undefined
}

function readCache(directory: string, name: string): TemporaryBuffer | undefined {
  let file: number | undefined
  try {
    if (!isPrivateDirectory(directory)) return undefined
    const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = constants
    file = openSync(join(directory, name), O_RDONLY | O_NOFOLLOW | O_NONBLOCK)
    return isPrivate(fstatSync(file)) ? readTemporary(file) : undefined
  } catch {
    return undefined
  } finally {
    if (file !== undefined) closeSync(file)
  }
}

async function writeCache(directory: string, name: string, script: Script): Promise<void> {
  // With `recursive`, Node retries forever on a file system such as /proc.
  for (const path of [dirname(directory), directory])
    await mkdir(path, 0o700).catch(() => undefined)
  if (!isPrivateDirectory(directory)) return
  await deleteOldest(directory)
  const data = script.createCachedData()
  const checksum = Buffer.alloc(CHECKSUM_BYTES)
  checksum.writeUInt32LE(crc32(data))
  const partial = join(directory, `${name}.${randomUUID()}`)
  await writeFile(partial, [data, checksum], { flag: 'wx', mode: 0o600 })
  await rename(partial, join(directory, name))
}

async function deleteOldest(directory: string): Promise<void> {
  const names = (await readdir(directory)).filter((name) => FILE_NAME.test(name))
  const paths = names.map((name) => join(directory, name))
  const files = await Promise.all(paths.map(async (path) => ({ path, stats: await lstat(path) })))
  files.sort((a, b) => b.stats.mtimeMs - a.stats.mtimeMs)
  for (const { path } of files.slice(FILES_MAX - 1)) await unlink(path)
}

function isPrivateDirectory(path: string): boolean {
  const stats = lstatSync(path)
  return stats.isDirectory() && isPrivate(stats)
}

function isPrivate({ uid, mode }: Stats): boolean {
  return uid === process.geteuid?.() && (mode & 0o077) === 0
}
