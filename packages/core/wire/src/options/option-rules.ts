import { problemOfPath } from './problem-of-path.ts'

export { problemOfPath }

/** The values that an option may have. */
export interface OptionRule {
  /** Describes the valid values. In an error message it follows the words "must be". */
  readonly expected: string
  readonly accepts: (value: unknown) => boolean
  /**
   * A further check for a value that `accepts` has passed. Returns what is wrong with it, if
   * anything.
   */
  readonly problemOf?: (value: unknown) => string | undefined
  readonly isRequired?: boolean
  /** If true, errors do not show the value. */
  readonly isSecret?: boolean
  /** If true, errors do not suggest the option. */
  readonly isInternal?: boolean
  /** For an array: the rule for each item. */
  readonly items?: OptionRule
  /** For an object: the rule for each field. Other fields are refused. */
  readonly fields?: Readonly<Record<string, OptionRule>>
  /**
   * Can return a specific reason why a name that is not among `fields` is refused, instead of
   * "unknown".
   */
  readonly whyRefused?: (name: string) => string | undefined
}

/** The rules for an options type. The compiler demands one for each option. */
export type OptionRules<Options> = { readonly [Name in keyof Options]-?: OptionRule }

export function where(expected: string, accepts: OptionRule['accepts']): OptionRule {
  return { expected, accepts }
}

export function required(optional: OptionRule): OptionRule {
  return { ...optional, isRequired: true }
}

/**
 * A rule for an option that only our own packages and tests pass. Its field must also have the
 * `internal` tag, which removes it from the published types and the API reference.
 */
export function internal(visible: OptionRule): OptionRule {
  return { ...visible, isInternal: true }
}

/** A rule for integers from `min` to `max`. It accepts Infinity only if `max` is Infinity. */
export function integer(min: number, max?: number): OptionRule {
  const end = max === undefined ? '' : max === Infinity ? ', or Infinity' : ` to ${max}`
  return where(
    `an integer ${Number.isFinite(max) ? 'from' : 'of at least'} ${min}${end}`,
    (value) => {
      if (typeof value !== 'number' || value < min || value > (max ?? Infinity)) return false
      return Number.isSafeInteger(value) || value === max
    },
  )
}

export function number(min: number): OptionRule {
  return where(`a number of at least ${min}`, (value) => typeof value === 'number' && value >= min)
}

/** A rule for a duration that may be unlimited. */
export function milliseconds(min: number): OptionRule {
  return where(`a number of milliseconds, at least ${min}, or Infinity`, number(min).accepts)
}

/** A rule for a number whose minimum follows from another option, which `origin` names. */
export function atLeast(min: number, origin: string): OptionRule {
  return where(`at least ${origin} (${min})`, number(min).accepts)
}

export function oneOf(...choices: readonly unknown[]): OptionRule {
  return where(`one of ${choices.join(', ')}`, (value) => choices.includes(value))
}

export function array(items: OptionRule): OptionRule {
  return { ...where('an array', Array.isArray), items: required(items) }
}

export function object<Options>(fields: OptionRules<Options>): OptionRule {
  return { ...anyObject, isRequired: false, fields }
}

/**
 * A rule for an object with these methods. Unlike `instanceof`, it accepts objects from other
 * JavaScript contexts.
 */
export function withMethods(...names: readonly string[]): OptionRule {
  return where(`an object with the methods ${names.join(', ')}`, (value) =>
    names.every((name) => typeof (value as Record<string, unknown> | null)?.[name] === 'function'),
  )
}

export const boolean: OptionRule = where('true or false', (value) => typeof value === 'boolean')
export const text: OptionRule = where('a string', (value) => typeof value === 'string')
export const callback: OptionRule = where('a function', (value) => typeof value === 'function')
export const signal: OptionRule = where('an AbortSignal', withMethods('addEventListener').accepts)
/** A rule for an object of options. It refuses arrays and Maps, whose entries would be ignored. */
export const anyObject: OptionRule = required(
  where(
    'a plain object',
    // A Date or a promise has no fields, so it would pass for an empty set of options.
    (it) =>
      typeof it === 'object' &&
      !!it &&
      !(Symbol.iterator in it || it instanceof Date || it instanceof Promise),
  ),
)

/** The rule for every option, flag and environment variable that takes a path or a URL. */
export const path: OptionRule = {
  expected: 'a path',
  accepts: (value) => typeof value === 'string' && value !== '',
  problemOf: problemOfPath,
}
