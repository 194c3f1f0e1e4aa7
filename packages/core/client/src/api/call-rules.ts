// A call accepts its own options, and those options of other calls that cannot change its effect,
// so that one object can serve for several calls. It rejects all others. Each call declares its own
// options, and one of the sets in ignored-options.ts.

import { isUint8Array } from 'node:util/types'
import {
  checkOption,
  checkOptions,
  CHUNK_CREDIT_MAX,
  OptionError,
  type OptionRule,
  type OptionRules,
  rule,
} from '@quorumlite/wire'
import type { OperationOptions, ReadOptions, RowOptions } from './options.ts'

/**
 * The key of an internal call option, by which an adapter passes its own settings to be used
 * instead of those of its database.
 */
export const HANDLE_SETTINGS: unique symbol = Symbol('settings')

type Given = Readonly<Record<string, unknown>>
type IsHarmless = (value: unknown, options: Given) => boolean

/** The options of other calls that a call ignores, each with the values for which it does. */
export type IgnoredOptions = { readonly [Name in SharedName]?: IsHarmless }

/** The options that one call accepts. */
export class CallRules<Options extends object> {
  readonly #own: ReadonlyMap<string, OptionRule>
  readonly #ignored: ReadonlyMap<string, IsHarmless>

  constructor(own: OptionRules<NoInfer<Options>>, ignored: IgnoredOptions) {
    this.#own = new Map(Object.entries<OptionRule>(own))
    this.#ignored = new Map(Object.entries(ignored))
  }

  /**
   * It visits only the options that were given, because it runs for every call.
   *
   * @param call how errors refer to the call, such as `query()`
   * @param isInForce whether an option asks only for what holds already, as in a transaction
   * @throws OptionError
   */
  check(
    call: string,
    options: object | undefined,
    isInForce?: (name: string, options: Given) => boolean,
  ): void {
    if (options === undefined) return
    checkOption('argument', options, rule.anyObject)
    for (const name in options) {
      const value = (options as Given)[name]
      const own = this.#own.get(name)
      if (own) checkOption(name, value, own)
      else if (
        !this.#ignores(name, value, options as Given) &&
        !isInForce?.(name, options as Given)
      )
        throw this.#refusal(call, name)
    }
  }

  /**
   * Checks the argument after the last one of a method that takes no options. Only an object can be
   * meant as options: `map()`, for example, passes an index and an array.
   */
  checkSurplus(call: string, argument: unknown): void {
    if (argument !== undefined && rule.anyObject.accepts(argument))
      this.check(call, argument as object)
  }

  /**
   * As `check`, and returns the call's own options. Use it before passing options on to other calls,
   * which might obey one that this call ignores.
   *
   * @param args other arguments of the call, which an option may repeat
   */
  pick(call: string, options: Options | undefined, args?: Given): Options {
    this.check(call, options, args && ((name, given) => given[name] === args[name]))
    const own: Record<string, unknown> = {}
    for (const name in options) if (this.#own.has(name)) own[name] = options[name]
    return own as Options
  }

  /** @throws OptionError if the option is unknown, or its value is valid for no call */
  #ignores(name: string, value: unknown, options: Given): boolean {
    const shared = Object.hasOwn(SHARED_RULES, name) && SHARED_RULES[name as keyof IgnoredOptions]
    if (shared) checkOption(name, value, shared)
    else {
      const known = rule.object({ ...SHARED_RULES, ...Object.fromEntries(this.#own) })
      checkOptions({ [name]: value }, known)
    }
    // Adapters and SQL sessions pass their defaults to every call, and check what their callers pass.
    if (value === undefined || HANDLE_SETTINGS in options) return true
    return this.#ignored.get(name)?.(value, options) ?? false
  }

  #refusal(call: string, name: string): OptionError {
    const own = [...this.#own].flatMap(([each, { isInternal }]) => (isInternal ? [] : [each]))
    const takes = own.length > 0 ? `takes only ${own.join(', ')}` : 'takes no options'
    return new OptionError(name, `does not apply to ${call}, which ${takes}`)
  }
}

const isId = rule.integer(1).accepts

export const OPERATION_RULES: OptionRules<OperationOptions> = {
  timeoutMs: rule.number(0),
  signal: rule.signal,
}

export const READ_RULES: OptionRules<ReadOptions> = {
  consistency: rule.oneOf('linearizable', 'session', 'stale'),
  position: rule.where('a log position taken from a result or a client', isPosition),
  maxStalenessMs: rule.number(0),
  readFrom: rule.where(
    "a node ID, 'leader' or 'any'",
    (it) => it === 'leader' || it === 'any' || isId(it),
  ),
}

export const ROW_RULES: OptionRules<RowOptions> = {
  values: rule.boolean,
  columnTypes: rule.boolean,
  integers: rule.oneOf('number', 'bigint', 'mixed'),
}

type SharedName =
  | keyof (OperationOptions & ReadOptions & RowOptions)
  | ('attach' | 'rowsBytesMax' | 'tables' | 'window' | 'onProgress' | 'drainMs')
  | ('readOnly' | 'durationMs' | 'long' | 'concurrent' | 'pipelined' | 'retries')
  | ('foreignKeysOff' | 'migration' | 'commit' | 'chunkRows' | 'onCommit')
  | ('ifExists' | 'ifNotExists' | 'ifEmpty' | 'create' | 'replace' | 'force')

/**
 * The valid values of the options that some calls ignore. Being listed here makes no call accept an
 * option.
 */
export const SHARED_RULES: Readonly<Record<SharedName, OptionRule>> = {
  ...OPERATION_RULES,
  ...READ_RULES,
  ...ROW_RULES,
  attach: { ...rule.anyObject, isRequired: false },
  rowsBytesMax: rule.number(1),
  tables: rule.boolean,
  window: rule.internal(rule.integer(1, CHUNK_CREDIT_MAX)),
  onProgress: rule.callback,
  drainMs: rule.number(0),
  readOnly: rule.boolean,
  durationMs: rule.number(1),
  long: rule.boolean,
  concurrent: rule.boolean,
  pipelined: rule.boolean,
  retries: rule.integer(0, Infinity),
  foreignKeysOff: rule.boolean,
  migration: rule.boolean,
  commit: rule.oneOf('all', 'chunk'),
  chunkRows: rule.integer(1),
  onCommit: rule.callback,
  ifExists: rule.boolean,
  ifNotExists: rule.boolean,
  ifEmpty: rule.boolean,
  create: rule.boolean,
  replace: rule.boolean,
  force: rule.boolean,
}

function isPosition(position: unknown): boolean {
  const { timelineId, index } = (position ?? {}) as Given
  return rule.integer(0).accepts(index) && isUint8Array(timelineId)
}
