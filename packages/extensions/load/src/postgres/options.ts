import type { ImportProgress } from '@quorumlite/client'
import { type OptionRule, rule } from '@quorumlite/wire'
import type { PostgresFinding } from './plan/report.ts'
import { CASTS, type PostgresCast } from './storage/choose-storage.ts'

/** What to import, and how to store it. */
export interface PostgresPlanOptions {
  /** The schemas to import. Default: all, except for PostgreSQL's own. */
  readonly schemas?: readonly string[] | undefined
  /** The tables, views and sequences to import, as `name` or `schema.name`. Default: all. */
  readonly tables?: readonly string[] | undefined
  /** The tables, views and sequences to leave out. */
  readonly exclude?: readonly string[] | undefined
  /**
   * Overrides how values are stored. Each key is a type such as `timestamptz`, or a `table.column`,
   * which takes precedence.
   */
  readonly casts?: Readonly<Record<string, PostgresCast>> | undefined
  readonly signal?: AbortSignal | undefined
}

export interface PostgresLoadOptions extends PostgresPlanOptions {
  /** Overwrites a database that already contains tables. Default: false. */
  readonly replace?: boolean | undefined
  /** Imports even if some data is left behind, such as large objects. Default: false. */
  readonly allowLostData?: boolean | undefined
  /** Imports even if constraints, triggers, rules or policies are lost. Default: false. */
  readonly allowLostConstraints?: boolean | undefined
  /** Imports even if a cast changes values. Default: false. */
  readonly allowLossyCasts?: boolean | undefined
  /** Called many times a second. If it throws, the import fails with that error. */
  readonly onProgress?: ((progress: PostgresProgress) => void) | undefined
}

/** Each table is copied and verified locally. Then the whole database is sent to the cluster. */
export type PostgresProgress =
  | { readonly phase: 'copying' | 'verifying'; readonly table: string; readonly rows: number }
  | { readonly phase: ImportProgress['phase']; readonly bytes: number; readonly bytesTotal: number }

export interface PostgresPlan {
  /** An SQL script that creates the translated schema. */
  readonly schema: string
  readonly findings: readonly PostgresFinding[]
}

export interface PostgresLoadResult extends PostgresPlan {
  /** The imported tables, with their verified row counts. `source` is `schema.name`. */
  readonly tables: readonly {
    readonly name: string
    readonly source: string
    readonly rows: number
  }[]
  /** The size of the new database. */
  readonly bytes: number
}

const isCast = (value: unknown): boolean => typeof value === 'string' && Object.hasOwn(CASTS, value)

const PLAN_RULES = {
  schemas: rule.array(rule.text),
  tables: rule.array(rule.text),
  exclude: rule.array(rule.text),
  casts: rule.where(
    `an object whose values are each one of ${Object.keys(CASTS).join(', ')}`,
    (value) => rule.anyObject.accepts(value) && Object.values(value as object).every(isCast),
  ),
  signal: rule.signal,
}

export const PLAN_RULE: OptionRule = rule.object<PostgresPlanOptions>(PLAN_RULES)

export const LOAD_RULE: OptionRule = rule.object<PostgresLoadOptions>({
  ...PLAN_RULES,
  replace: rule.boolean,
  allowLostData: rule.boolean,
  allowLostConstraints: rule.boolean,
  allowLossyCasts: rule.boolean,
  onProgress: rule.callback,
})
