/** The values that an option may have. */
export interface OptionRule {
  /** Completes "must be" in an error. */
  readonly expected: string
  readonly accepts: (value: unknown) => boolean
  /** For an accepted value: what else is wrong with it. */
  readonly problemOf?: (value: unknown) => string | undefined
  readonly isRequired?: boolean
  /** Errors do not repeat the value. */
  readonly isSecret?: boolean
  /** Of an array. */
  readonly items?: OptionRule
  /** Of an object, which may have no others. */
  readonly fields?: Readonly<Record<string, OptionRule>>
  /** For a name that is not among `fields`: a better reason than that it is unknown. */
  readonly whyRefused?: (name: string) => string | undefined
}

/** The compiler demands a rule for each option of the type. */
export type OptionRules<Options> = { readonly [Name in keyof Options]-?: OptionRule }

export function where(expected: string, accepts: OptionRule['accepts']): OptionRule {
  return { expected, accepts }
}

export function required(optional: OptionRule): OptionRule {
  return { ...optional, isRequired: true }
}

/** Accepts Infinity only if that is `max`. */
export function integer(min: number, max?: number): OptionRule {
  const end = max === undefined ? '' : max === Infinity ? ', or Infinity' : ` to ${max}`
  return where(`an integer from ${min}${end}`, (value) => {
    if (typeof value !== 'number' || value < min || value > (max ?? Infinity)) return false
    return Number.isSafeInteger(value) || value === max
  })
}

export function number(min: number): OptionRule {
  return where(`a number from ${min}`, (value) => typeof value === 'number' && value >= min)
}

/** For a minimum that follows from another option. */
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

/** Unlike `instanceof`, this accepts the objects of other contexts. */
export function withMethods(...names: readonly string[]): OptionRule {
  return where(`an object with the methods ${names.join(', ')}`, (value) =>
    names.every((name) => typeof (value as Record<string, unknown> | null)?.[name] === 'function'),
  )
}

export const boolean: OptionRule = where('true or false', (value) => typeof value === 'boolean')
export const text: OptionRule = where('a text', (value) => typeof value === 'string')
export const callback: OptionRule = where('a function', (value) => typeof value === 'function')
export const signal: OptionRule = where('an AbortSignal', withMethods('addEventListener').accepts)
/** Not an array or a Map, whose entries would be ignored. */
export const anyObject: OptionRule = required(
  where('a plain object', (it) => typeof it === 'object' && !!it && !(Symbol.iterator in it)),
)
