// Checks the options that users pass, against one rule for each option.

import { distance } from 'fastest-levenshtein'
import { QuorumliteError } from '../errors.ts'
import { anyObject, type OptionRule } from './option-rules.ts'

type Rules = Readonly<Record<string, OptionRule>>

/**
 * Thrown when an option is unknown or has an invalid value. The error code is INVALID_ARGUMENT.
 *
 * @example
 * try {
 *   await connect({ addresses, secret, timeoutMs: -1 })
 * } catch (error) {
 *   if (error instanceof OptionError) console.error(error.option, error.expected)
 *   throw error
 * }
 */
export class OptionError extends QuorumliteError {
  override readonly name: string = 'OptionError'
  /** The full name of the option, such as `limits.memoryBytesMax`. */
  readonly option: string
  /** The value that was passed. Undefined if it might contain a secret. */
  declare readonly value?: unknown
  /** A description of the valid values, such as `an integer from 1 to 7`. */
  declare readonly expected?: string
  /** For an unknown option, the valid option with the most similar name. */
  declare readonly nearest?: string

  constructor(
    option: string,
    problem: string,
    facts?: Pick<OptionError, 'value' | 'expected' | 'nearest'>,
  ) {
    super('INVALID_ARGUMENT', `option ${option} ${problem}`)
    this.option = option
    Object.assign(this, facts)
  }
}

/** Refuses unknown names and wrong values. Undefined stands for the default. @throws OptionError */
export function checkOptions(options: unknown, rule: OptionRule): void {
  checkOption('argument', options, anyObject)
  checkFields('', options as Record<string, unknown>, rule)
}

/** Checks one option against its rule, including nested fields and items. @throws OptionError */
export function checkOption(name: string, value: unknown, rule: OptionRule): void {
  if (value === undefined && !rule.isRequired) return
  if (!rule.accepts(value)) throw wrongValue(name, value, rule)
  const problem = rule.problemOf?.(value)
  if (problem) throw new OptionError(name, problem)
  if (rule.fields) checkFields(`${name}.`, value as Record<string, unknown>, rule)
  if (!rule.items) return
  for (const [i, item] of (value as unknown[]).entries()) {
    checkOption(`${name}[${i}]`, item, rule.items)
  }
}

function checkFields(prefix: string, given: Record<string, unknown>, parent: OptionRule): void {
  const { fields = {}, whyRefused } = parent
  for (const [name, value] of Object.entries(given)) {
    if (Object.hasOwn(fields, name)) continue
    // The unknown name may be a misspelling of `secret`, so the error shows only numbers and
    // booleans.
    const facts = typeof value === 'number' || typeof value === 'boolean' ? { value } : {}
    const shown = 'value' in facts ? `(${facts.value}) ` : ''
    const why = whyRefused?.(name)
    if (why) throw new OptionError(prefix + name, shown + why, facts)
    const known = new Map(optionsOf(prefix, fields))
    const nearest = nearestName(name, [...known.keys()])
    const { expected } = known.get(nearest)!
    const nested = nearest.split('.').reduceRight((inner, key) => `{ ${key}: ${inner} }`, '...')
    const problem =
      nearest === prefix + name
        ? `must be nested: ${nested}`
        : `${shown}is unknown; the closest match is ${nearest} (${expected})`
    throw new OptionError(prefix + name, problem, { ...facts, expected, nearest })
  }
  for (const [name, rule] of Object.entries(fields)) checkOption(prefix + name, given[name], rule)
}

/**
 * Secrets and tokens begin with this prefix. One may have been given for another option by mistake,
 * and must not appear in the error.
 */
const KEY_PREFIX = /ql[a-z]_/

function wrongValue(name: string, value: unknown, { expected, isSecret }: OptionRule): OptionError {
  const isText = typeof value === 'string'
  if (isSecret || Object(value) === value || (isText && KEY_PREFIX.test(value))) {
    return new OptionError(name, `must be ${expected}`, { expected })
  }
  const shown = isText ? `'${value}'` : String(value) + (typeof value === 'bigint' ? 'n' : '')
  return new OptionError(name, `must be ${expected}, not ${shown}`, { value, expected })
}

type NamedRule = readonly [name: string, rule: OptionRule]

/**
 * Lists all public options by their full names. It includes nested ones, since a correct name may
 * have been given at the wrong level.
 */
function optionsOf(prefix: string, fields: Rules): NamedRule[] {
  return Object.entries(fields)
    .filter(([, rule]) => !rule.isInternal)
    .flatMap(([name, rule]): NamedRule[] => [
      [prefix + name, rule],
      ...optionsOf(`${prefix}${name}.`, rule.fields ?? {}),
    ])
}

/** Returns the known name that is most similar to a misspelled one. */
export function nearestName(name: string, known: readonly string[]): string {
  const given = name.split('.').at(-1)!.toLowerCase()
  const cost = (path: string): number => {
    const last = path.split('.').at(-1)!.toLowerCase()
    // A word that was left out, as in `role` for `fixedRole`, counts less than one wrong letter.
    return distance(given, last) / (last.includes(given) ? last.length : 1)
  }
  return known.reduce((best, each) => (cost(each) < cost(best) ? each : best))
}
