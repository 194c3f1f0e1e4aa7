import { resolve } from 'node:path'
import { looksLikeKey, rule } from '@quorumlite/wire'
import type { OpenOptions } from '../open-types.ts'

/**
 * Makes the paths in the options absolute. They are used long after the start, when the service may
 * have changed its working directory. Invalid values are left for option validation to reject.
 */
export function withAbsolutePaths(options: OpenOptions): OpenOptions {
  if (!isObject(options)) return options
  const { dataDir, functions, secret, joinToken, http, archive } = options
  return {
    ...options,
    dataDir: toAbsolute(dataDir),
    ...(functions && { functions: unlessUrl(functions) }),
    ...(secret && { secret: withAbsoluteFiles(secret) }),
    ...(joinToken && { joinToken: withAbsoluteFiles(joinToken) }),
    ...(http && { http: withAbsoluteFiles(http) }),
    ...(isObject(archive) && {
      archive: { ...withAbsoluteFiles(archive), url: unlessUrl(archive.url) },
    }),
  }
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Matches a URL, including one with a mistake that `resolve` would hide, such as `s3//bucket`. */
const URL_START = /^([a-z][a-z\d+.-]*:|(s3|file);?)\/\//i

/**
 * Leaves non-path values unchanged, so that option validation sees them as they were given, and can
 * reject them without revealing a key.
 */
function toAbsolute<Path>(path: Path): Path | string {
  if (typeof path !== 'string' || path === '') return path
  return looksLikeKey(path) || URL_START.test(path) || rule.problemOfPath(path)
    ? path
    : resolve(path)
}

function unlessUrl<Path>(path: Path): Path | string {
  return /^[a-z][a-z\d+.-]+:/i.test(String(path)) ? path : toAbsolute(path)
}

/** Copies plain objects and arrays, with the path of each `{ file }` made absolute. */
function withAbsoluteFiles<Value>(value: Value): Value {
  if (Array.isArray(value)) return value.map(withAbsoluteFiles) as Value
  if ((value as object | null | undefined)?.constructor?.name !== 'Object') return value
  const convert = ([name, it]: [string, unknown]): [string, unknown] => [
    name,
    name === 'file' ? toAbsolute(it) : withAbsoluteFiles(it),
  ]
  return Object.fromEntries(Object.entries(value as object).map(convert)) as Value
}
