import { quoteName } from '@quorumlite/wire'
import type { Snapshot } from './snapshot.ts'

export interface Collation {
  readonly name: string
  readonly isDefault: boolean
  /** Whether text is sorted by its code points, as in SQLite. */
  readonly isBinary: boolean
  /** Whether only identical strings are equal. */
  readonly isDeterministic: boolean
  /**
   * Which letters lower() and upper() change. `simple` maps each letter to one letter, `full` may
   * map it to several, and `turkish` pairs I with ı, and İ with i.
   */
  readonly letterCase: 'ascii' | 'simple' | 'full' | 'turkish'
}

const C_LOCALE = `'^(C|POSIX|C\\.UTF-?8)$'`

const COLLATION = `
  SELECT collisdeterministic AS "isDeterministic", getdatabaseencoding() = 'UTF8' AND CASE collprovider
      WHEN 'd' THEN (SELECT CASE to_jsonb(d) ->> 'datlocprovider' WHEN 'b' THEN true WHEN 'i' THEN false
        ELSE datcollate ~* ${C_LOCALE} END FROM pg_database d WHERE datname = current_database())
      WHEN 'c' THEN collcollate ~* ${C_LOCALE}
      ELSE collprovider = 'b' END AS "isBinary"
  FROM pg_collation JOIN pg_namespace n ON n.oid = collnamespace
  WHERE nspname = $1 AND collname = $2 AND collencoding IN (-1, pg_char_to_encoding(getdatabaseencoding()))
  ORDER BY collencoding DESC LIMIT 1`

/** The collations of the source. There can be thousands, so each is examined on first use. */
export class Collations {
  readonly default: Collation
  readonly #snapshot: Snapshot
  readonly #known = new Map<string, Collation>()

  static async read(snapshot: Snapshot): Promise<Collations> {
    return new Collations(snapshot, await examine(snapshot, 'pg_catalog', 'default'))
  }

  private constructor(snapshot: Snapshot, defaultCollation: Collation) {
    this.#snapshot = snapshot
    this.default = defaultCollation
  }

  /** @param names the schema, which may be missing for pg_catalog, and the name */
  async find(names: readonly string[]): Promise<Collation> {
    const [name = '', schema = 'pg_catalog'] = names.toReversed()
    const key = `${schema}\0${name}`
    if (!this.#known.has(key)) this.#known.set(key, await examine(this.#snapshot, schema, name))
    return this.#known.get(key)!
  }
}

/** The case of letters depends on the provider, the locale and the encoding, so it is tried out. */
async function examine(snapshot: Snapshot, schema: string, name: string): Promise<Collation> {
  type Row = Pick<Collation, 'isBinary' | 'isDeterministic'>
  const [row] = await snapshot.query<Row>(COLLATION, [schema, name])
  const clause = `COLLATE ${quoteName(schema)}.${quoteName(name)}`
  const holds = async (test: string): Promise<boolean> =>
    (await snapshot.evaluate([test]))?.[0] === 'true'
  const tests = {
    turkish: `ascii(lower('I' ${clause})) <> ascii('i')`,
    ascii: `SELECT bool_and(ascii(lower(chr(n) ${clause})) = n) FROM generate_series(128, 255) n`,
    full: `length(upper('ß' ${clause})) = 2`,
  }
  let letterCase: Collation['letterCase'] = 'simple'
  for (const kind of ['full', 'ascii', 'turkish'] as const)
    if (await holds(tests[kind])) letterCase = kind
  return { ...row!, name, isDefault: schema === 'pg_catalog' && name === 'default', letterCase }
}
