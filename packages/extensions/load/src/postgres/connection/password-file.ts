// https://www.postgresql.org/docs/18/libpq-pgpass.html

import { readFileSync, statSync } from 'node:fs'

const FIELD = String.raw`((?:\\.|[^\\:])*)`
const LINE = new RegExp(String.raw`^${FIELD}:${FIELD}:${FIELD}:${FIELD}:((?:\\.?|[^\\:])*)`, 's')

const unescape = (field: string): string => field.replaceAll(/\\(.)/gs, '$1')

/**
 * Returns the password of the first line that matches the host, port, database and user.
 *
 * @throws Error that says why there is none
 */
export function readPassword(path: string, key: readonly [string, string, string, string]): string {
  const missing = (reason: string): Error =>
    new Error(`the server requires a password, but none was given${reason}`)
  const stats = statSync(path, { throwIfNoEntry: false })
  if (!stats) throw missing('')
  if (!stats.isFile()) throw missing(`, and ${path} is not a regular file`)
  if (process.platform !== 'win32' && (stats.mode & 0o077) !== 0)
    throw missing(`. ${path} is ignored unless only its owner has access (chmod 600)`)
  const text = readFileSync(path, 'utf8')
  for (const [index, line] of text.split('\n').entries()) {
    const fields = line.startsWith('#') ? null : LINE.exec(line.replace(/\r+$/, ''))?.slice(1)
    if (!fields || !key.every((it, i) => fields[i] === '*' || unescape(fields[i]!) === it)) continue
    const password = unescape(fields[4]!)
    if (password !== '' && !/[\0\uFFFD]/.test(password)) return password
    throw missing(`, and the one in line ${index + 1} of ${path} is empty or not UTF-8`)
  }
  const encoding = /^\uFEFF|\0/.test(text) ? '. It must be UTF-8 without a byte order mark' : ''
  throw missing(`, and ${path} has no line for ${key.join(':')}${encoding}`)
}
