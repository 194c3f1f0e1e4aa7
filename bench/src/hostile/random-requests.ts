// Random requests of up to 256 KB. Each repeats some part of a valid request as often as fits, since
// that is how a small request gets a large effect.

import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { createGateway } from 'quorumlite/http'
import { rowsOf } from './service-attacks.ts'
import { type Tokens, toRequest } from './service-target.ts'

const BODY_BYTES_MAX = 256_000
const ROLES = ['none', 'roleless', 'read', 'write', 'admin', 'root'] as const
const QUERY_FLAGS = [
  'pretty',
  'associative',
  'blob_array',
  'transaction',
  'level=none',
  'attach=a:tenant',
  'after=snapshot',
  'replace=true',
]
const ODD_JSON = [
  '[]',
  '{}',
  '[[]]',
  '0',
  '1.0',
  '""',
  '{"1000":0}',
  '"\\u0000"',
  'null',
  '9223372036854775807',
]
const VALUES = [
  'null',
  "x''",
  'i',
  'zeroblob(100000)',
  'char(0, 1, 2)',
  `1 as ${'a'.repeat(5000)}`,
  "printf('%.*c', 100000, char(1))",
]
const SHORT_SQL = [
  '',
  ';',
  'x',
  'commit',
  'begin',
  'savepoint a',
  'select 1',
  'pragma foreign_keys=off',
  'select changes()',
  'delete from t',
  'alter table t alter column v to v',
]
const SQL_TOKENS = ['(', '1,', "''", '/**/', ';', 'select 1;', 'pragma legacy_alter_table=1;', '?,']

export interface RandomRequest {
  /** Its method, route and role. */
  readonly label: string
  readonly bytes: Buffer
}

let routes: Promise<{ method: string; path: string }[]> | undefined

/** Those that run SQL are there several times, because they have the most kinds of requests. */
async function listRoutes(): Promise<{ method: string; path: string }[]> {
  await using gateway = createGateway({ addresses: ['127.0.0.1:1'] })
  const all = gateway.routes.filter(({ path }) => !path.startsWith('/d/'))
  const forSql = all.filter(
    ({ method, path }) => method === 'POST' && /^\/(v3|db)\/|live$/.test(path),
  )
  return [...all, ...forSql, ...forSql, ...forSql]
}

/** So many consecutive seeds ask each route with each role. */
export async function countCombinations(): Promise<number> {
  return (await (routes ??= listRoutes())).length * ROLES.length
}

export async function randomRequest(seed: number, tokens: Tokens): Promise<RandomRequest> {
  const all = await (routes ??= listRoutes())
  const role = ROLES[seed % ROLES.length]!
  const { method, path: route } = all[Math.floor(seed / ROLES.length) % all.length]!
  const parts = new RandomParts(seed)
  // Nothing that the next requests need is deleted or replaced.
  const database = method === 'DELETE' || method === 'PUT' ? 'unused' : 'tenant'
  const filled = route
    .replace(':database', database)
    .replace(':file', 'console.js')
    .replaceAll(/:\w+/g, 'unused')
  const prefix = /^\/(v\d|db)\//.test(route) ? '/d/tenant' : ''
  const flags = QUERY_FLAGS.filter(() => parts.below(4) === 0)
  if (method === 'GET') flags.push(`q=${encodeURIComponent(parts.sql(4000))}`)
  const body = method === 'GET' ? '' : parts.body(route)
  const one = toRequest(
    method,
    `${prefix}${filled}?${flags.join('&')}`,
    role === 'none' ? undefined : tokens[role],
    body,
  )
  const count = parts.below(3) === 0 ? Math.max(1, Math.floor(BODY_BYTES_MAX / one.length)) : 1
  const label = `${count > 1 ? `${count} x ` : ''}${method} ${route} as ${role}`
  return { label, bytes: Buffer.concat(Array<Buffer>(count).fill(one)) }
}

class RandomParts {
  readonly #random: ReturnType<typeof createSeededRandom>

  constructor(seed: number) {
    this.#random = createSeededRandom(seed)
  }

  below(count: number): number {
    return randomInteger(this.#random, 0, count - 1)
  }

  sql(bytesMax: number): string {
    return this.#pick([
      () => this.#pick(SHORT_SQL),
      () => rowsOf(10 ** this.below(7), this.#pick(VALUES)),
      () => `${this.#pick(SHORT_SQL)} ${this.#fill(this.#pick(SQL_TOKENS), '', bytesMax)}`,
      () => `select ${this.#fill('x', '', bytesMax)}`,
    ])()
  }

  body(route: string): string {
    const bytes = BODY_BYTES_MAX / 2 - 1000
    const odd = (): string => this.#fill(this.#pick(ODD_JSON), ',', bytes)
    const sql = (max: number): string => JSON.stringify(this.sql(max))
    if (this.below(6) === 0)
      return this.#pick([`[["select 1",${odd()}]]`, `{"x":[${odd()}]}`, this.#fill('[', '', bytes)])
    if (route.endsWith('/load')) return this.#fill(this.sql(1000), ';', 2 * bytes)
    if (route.endsWith('/live'))
      return `{"sql":${sql(bytes)},"params":[${this.below(3) === 0 ? odd() : ''}]}`
    if (route.startsWith('/db/')) return `[${this.#fill(sql(bytes), ',', 2 * bytes)}]`
    if (route.startsWith('/api/'))
      return `{"${this.#pick(['name', 'principal', 'id', 'role'])}":${sql(bytes)}}`
    const stmt = this.#pick(['{"sql_id":1}', `{"sql":${sql(100)}}`])
    const batch = `{"steps":[${this.#fill(`{"stmt":${stmt}}`, ',', bytes)}]}`
    if (route.endsWith('/cursor')) return `{"batch":${batch}}`
    const request = this.#pick([
      `{"type":"batch","batch":${batch}}`,
      `{"type":"execute","stmt":${stmt}}`,
      '{"type":"sequence","sql_id":1}',
      '{"type":"describe","sql_id":1}',
    ])
    return `{"requests":[{"type":"store_sql","sql_id":1,"sql":${sql(bytes)}},${this.#fill(request, ',', bytes)}]}`
  }

  /** Repeats a part: once, a few times, or as often as fits. */
  #fill(part: string, separator: string, bytesMax: number): string {
    const most = Math.max(1, Math.floor(bytesMax / (part.length + separator.length)))
    return Array<string>(Math.min(most, this.#pick([1, 30, most, most])))
      .fill(part)
      .join(separator)
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!
  }
}
