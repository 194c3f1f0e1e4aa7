// Checks the options that users pass, against one rule for each option.

import { distance } from 'fastest-levenshtein'
import { QuorumliteError } from '../errors.ts'
import { anyObject, type OptionRule } from './option-rules.ts'

type Rules = Readonly<Record<string, OptionRule>>

/** An option is unknown, or has a wrong value. The code is INVALID_ARGUMENT. */
export class OptionError extends QuorumliteError {
  override readonly name: string = 'OptionError'
  /** Its whole name, such as `limits.memoryBytesMax`. */
  readonly option: string
  /** What was given. Undefined if that may be or contain a secret. */
  declare readonly value?: unknown
  /** The valid values, such as `an integer from 1 to 7`. */
  declare readonly expected?: string
  /** For an unknown option: the known one with the most similar name. */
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

/** @throws OptionError */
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
    // The name may be a misspelling of `secret`, so a text is not repeated.
    const facts = typeof value === 'number' || typeof value === 'boolean' ? { value } : {}
    const shown = 'value' in facts ? `(${facts.value}) ` : ''
    const why = whyRefused?.(name)
    if (why) throw new OptionError(prefix + name, shown + why, facts)
    const [nearest, { expected }] = nearestTo(name, optionsOf(prefix, fields))
    const nested = nearest.split('.').reduceRight((inner, key) => `{ ${key}: ${inner} }`, '...')
    const problem =
      nearest === prefix + name
        ? `must be nested: ${nested}`
        : `${shown}is unknown; the nearest known one is ${nearest} (${expected})`
    throw new OptionError(prefix + name, problem, { ...facts, expected, nearest })
  }
  for (const [name, rule] of Object.entries(fields)) checkOption(prefix + name, given[name], rule)
}

/** The prefix of secrets and tokens, which may have been given for another option. */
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

/** Includes nested options, since a right name may be at the wrong level. */
function optionsOf(prefix: string, fields: Rules): NamedRule[] {
  return Object.entries(fields).flatMap(([name, rule]): NamedRule[] => [
    [prefix + name, rule],
    ...optionsOf(`${prefix}${name}.`, rule.fields ?? {}),
  ])
}

function nearestTo(name: string, known: readonly NamedRule[]): NamedRule {
  const given = name.split('.').at(-1)!.toLowerCase()
  const cost = ([path]: NamedRule): number => {
    const last = path.split('.').at(-1)!.toLowerCase()
    // A word that was left out, as in `role` for `fixedRole`, counts less than one wrong letter.
    return distance(given, last) / (last.includes(given) ? last.length : 1)
  }
  return known.reduce((best, each) => (cost(each) < cost(best) ? each : best))
}
