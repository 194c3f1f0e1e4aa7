// The types of the SQL functions that users export from the module of the option `functions`, and
// the code that validates those exports and converts them for the engine.

import { isAsyncFunction, isGeneratorFunction } from 'node:util/types'
import type { FunctionDefinition } from '@quorumlite/sqlite'
import { checkOption, OptionError, rule, type SqlParameter } from '@quorumlite/wire'

/** Arguments are null, number, string or Buffer; with `safeIntegers`, integers are bigint. */
// oxlint-disable-next-line typescript/no-explicit-any -- each function declares the types that its SQL passes
type Arguments = any[]

/**
 * The options of an SQL function. They are those of `db.function()` and `db.aggregate()` in
 * better-sqlite3.
 */
export interface SqlFunctionOptions {
  /** If true, the function takes any number of arguments. Default: as many as it declares. */
  readonly varargs?: boolean
  /**
   * Set it if equal arguments always give equal results, so that SQLite may call the function less
   * often. Default: false.
   */
  readonly deterministic?: boolean
  /**
   * If true, integer arguments arrive as bigint. By default they arrive as number, and one beyond
   * 2^53-1 fails the statement.
   */
  readonly safeIntegers?: boolean
  /**
   * Only true is accepted: a schema (a view, trigger, index or default) can never use the function.
   */
  readonly directOnly?: true
}

/**
 * A scalar SQL function with options, as an export of the module that the option `functions` names.
 * A function without options can be exported directly.
 *
 * `call` must be synchronous. It gets null, number, string or Buffer, and its result is converted
 * like a parameter; undefined becomes NULL. If it throws, its statement fails with SQL_ERROR. An
 * export of another shape is refused with an OptionError when the node starts.
 *
 * @example
 * // SELECT joined('a', 'b') returns 'a/b'.
 * export const joined: SqlFunction = { varargs: true, call: (...parts) => parts.join('/') }
 */
export interface SqlFunction extends SqlFunctionOptions {
  readonly call: (...values: Arguments) => SqlParameter | undefined
}

/**
 * An aggregate SQL function, as an export of the module that the option `functions` names.
 *
 * All callbacks must be synchronous. If one throws, its statement fails with SQL_ERROR. An export
 * of another shape is refused with an OptionError when the node starts.
 *
 * @example
 * // SELECT product(factor) FROM rates
 * export const product: SqlAggregate<number> = { start: 1, step: (total, value) => total * value }
 */
export interface SqlAggregate<State = unknown> extends SqlFunctionOptions {
  /** The first state of each group, or a function that returns it. Default: null. */
  readonly start?: State | (() => State)
  /** Adds a row to the state. Returns the next state, or undefined to keep it. */
  readonly step: (state: State, ...values: Arguments) => State | void
  /** Takes a row out of the state again, which allows use as a window function (OVER). */
  readonly inverse?: (state: State, ...values: Arguments) => State | void
  /** Computes the result from the state. Default: the state itself. */
  readonly result?: (state: State) => SqlParameter | undefined
}

const NAME_BYTES_MAX = 255
const ARGUMENTS_MAX = 1_000
/** Export names that are not functions. Compilers and Node add the last two to CommonJS modules. */
const NOT_NAMES: ReadonlySet<string> = new Set(['default', '__esModule', 'module.exports'])

const SYNCHRONOUS = rule.where(
  'a synchronous function',
  (it) => typeof it === 'function' && !isAsyncFunction(it) && !isGeneratorFunction(it),
)
const OPTION_RULES = {
  varargs: rule.boolean,
  deterministic: rule.boolean,
  safeIntegers: rule.boolean,
  directOnly: rule.where('true, because a schema cannot use it', (it) => it === true),
}
const SCALAR_RULE = rule.object<SqlFunction>({ ...OPTION_RULES, call: rule.required(SYNCHRONOUS) })
const AGGREGATE_RULE = rule.object<SqlAggregate>({
  ...OPTION_RULES,
  start: rule.where('a value or a synchronous function', (it) => !isAsyncFunction(it)),
  step: rule.required(SYNCHRONOUS),
  inverse: SYNCHRONOUS,
  result: SYNCHRONOUS,
})

/**
 * Converts the named exports of a module, and the properties of its default export, to function
 * definitions that are sorted by name.
 * @throws OptionError if an export is not a valid function
 */
export function toDefinitions(exports: object): FunctionDefinition[] {
  const definitions = new Map<string, FunctionDefinition>()
  for (const [name, value] of namedExports(exports)) {
    const definition = toDefinition(name, value)
    const other = definitions.get(name.toLowerCase())?.name
    if (other) throw new OptionError('functions', `has ${other} and ${name}, but SQL ignores case`)
    if (name === '' || name.includes('\0') || Buffer.byteLength(name) > NAME_BYTES_MAX)
      throw new OptionError('functions', `needs names of 1 to ${NAME_BYTES_MAX} bytes`)
    if (definition.argumentCount > ARGUMENTS_MAX)
      throw new OptionError(`functions.${name}`, `has more than ${ARGUMENTS_MAX} parameters`)
    definitions.set(name.toLowerCase(), definition)
  }
  if (definitions.size === 0) throw new OptionError('functions', 'names a module without exports')
  return [...definitions.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1))
}

function namedExports(exports: object): Map<string, unknown> {
  const { default: inner = {} } = exports as { default?: unknown }
  if (typeof inner !== 'object' || inner === null)
    throw new OptionError('functions', 'has a default export that is no object of functions')
  const named = Object.entries(exports).filter(([name]) => !NOT_NAMES.has(name))
  return new Map([
    ...('default' in exports && inner !== exports ? namedExports(inner) : []),
    ...named,
  ])
}

function toDefinition(name: string, value: unknown): FunctionDefinition {
  const option = `functions.${name}`
  if (typeof value !== 'object' || value === null) {
    checkOption(option, value, rule.required(SYNCHRONOUS))
    return toDefinition(name, { call: value })
  }
  checkOption(option, value, 'step' in value ? AGGREGATE_RULE : SCALAR_RULE)
  const { varargs, deterministic, safeIntegers } = value as SqlFunctionOptions
  const common = { name, deterministic, safeIntegers }
  if (!('step' in value)) {
    const { call } = value as SqlFunction
    return { ...common, argumentCount: varargs ? -1 : call.length, call }
  }
  const { start = null, step, inverse, result = (state: unknown) => state } = value as SqlAggregate
  return {
    ...common,
    argumentCount: varargs ? -1 : Math.max(step.length, inverse?.length ?? 0, 1) - 1,
    start: typeof start === 'function' ? (start as () => unknown) : () => start,
    step,
    inverse,
    result,
  }
}
