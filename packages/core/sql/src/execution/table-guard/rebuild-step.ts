// Tells which statements can be part of a rebuild.

import type { Statement } from '@quorumlite/sqlite'
import { firstTokens, firstWord, foldName, unquoteName } from '@quorumlite/wire'
import { parseCopy } from '../lineage/copy-statement.ts'
import { parseSchemaChange, type SchemaChange } from './schema-change.ts'

/** `name` is the object that the statement changes, and `schema` its qualifier, in lower case. */
export type RebuildStep = { readonly schema: string | undefined; readonly name: string } & (
  | Exclude<SchemaChange, { kind: 'dropTrigger' }>
  | { readonly kind: 'createTable'; readonly mayExist: boolean; readonly isFromQuery: boolean }
  /** `copy` is INSERT … SELECT. `replace` drops an index or a trigger, or rebuilds a full-text index. */
  | { readonly kind: 'copy' | 'replace' | 'createIndex' | 'otherSchemaChange' }
)

const SCHEMA_VERBS: ReadonlySet<string> = new Set(['create', 'drop', 'alter'])
const INSERTING_VERBS: ReadonlySet<string> = new Set(['insert', 'replace', 'with'])
/** The length of the longest form: INSERT INTO main . f ( f ) VALUES ( 'rebuild' */
const TOKENS_MAX = 11

/** Caches the step of each prepared statement, so that its text is parsed once. */
const steps = new WeakMap<Statement, RebuildStep | null>()

export function rebuildStepOf(statement: Statement): RebuildStep | undefined {
  let step = steps.get(statement)
  if (step === undefined) steps.set(statement, (step = parseRebuildStep(statement.sql) ?? null))
  return step ?? undefined
}

/** Parses a statement that SQLite has compiled. */
export function parseRebuildStep(sql: string): RebuildStep | undefined {
  const verb = firstWord(sql)
  if (SCHEMA_VERBS.has(verb)) return parseDefinition(sql)
  if (!INSERTING_VERBS.has(verb) || !/\bfrom\b|'rebuild'/i.test(sql)) return undefined
  const copy = parseCopy(sql)
  if (copy) return { kind: 'copy', schema: copy.schema, name: copy.table }
  const words = wordsOf(sql).map(unquoteName)
  const at = words.indexOf('(')
  const name = words[at - 1] ?? ''
  const isCommand = words.slice(at + 1, at + 6).join(' ') === `${name} ) values ( rebuild`
  return isCommand ? { kind: 'replace', schema: undefined, name } : undefined
}

function parseDefinition(sql: string): RebuildStep {
  const change = parseSchemaChange(sql)
  if (change && change.kind !== 'dropTrigger') return { ...change, name: foldName(change.name) }
  const [verb, ...words] = wordsOf(sql)
  const isTemporary = words[0] === 'temp' || words[0] === 'temporary'
  const [object, ...rest] = words.slice(Number(isTemporary || words[0] === 'unique'))
  const mayExist = rest[0] === 'if' && (rest[1] === 'not' || rest[1] === 'exists')
  const path = rest.slice(mayExist ? rest.indexOf('exists') + 1 : 0)
  const [schema, name = ''] = (path[1] === '.' ? [path[0], path[2]] : [undefined, path[0]]).map(
    (it) => it && unquoteName(it),
  )
  if (verb === 'create' && object === 'table') {
    const isFromQuery = path[schema === undefined ? 1 : 3] === 'as'
    return {
      kind: 'createTable',
      schema: isTemporary ? 'temp' : schema,
      name,
      mayExist,
      isFromQuery,
    }
  }
  if (verb === 'create' && object === 'index') return { kind: 'createIndex', schema, name }
  const isRemoval = verb === 'drop' && object !== 'view'
  return { kind: isRemoval ? 'replace' : 'otherSchemaChange', schema, name }
}

function wordsOf(sql: string): string[] {
  return firstTokens(sql, TOKENS_MAX).map(({ text }) => foldName(text))
}
