// Parsers for the values of options and arguments. Commander adds name and value to their errors.

import type { NodeReference } from '@quorumlite/cluster'
import {
  type Attachment,
  checkAttachments,
  checkDatabaseName,
  durationMsOf,
  QuorumliteError,
} from '@quorumlite/wire'
import { usage } from './command-types.ts'

type Parser<Value> = (text: string) => Value

/**
 * Returns a parser for whole numbers in a range. The default maximum is the longest delay of a
 * timer.
 */
export function integer(min: number, max: number = 2 ** 31 - 1): Parser<number> {
  return (text) => {
    if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text)
    throw usage(`It must be an integer from ${min} to ${max}.`)
  }
}

export function oneOf<const Choice extends string | number>(
  choices: readonly Choice[],
): Parser<Choice> {
  return (text) => {
    const choice = choices.find((known) => String(known) === text)
    if (choice !== undefined) return choice
    throw usage(`It must be one of ${choices.join(', ')}.`)
  }
}

/** Parses a duration into milliseconds. The option that receives the value checks its range. */
export function duration(text: string): number {
  const ms = Math.round(durationMsOf(text))
  if (ms >= 0) return ms
  throw usage(
    'It must be a duration with a unit (from milliseconds to weeks), such as 1s, 5m or 30d.',
  )
}

export const durationOrNever: Parser<number> = (text) =>
  text === 'never' ? Infinity : duration(text)

/** Returns a parser for durations in a range. The default maximum fits the delay of a timer. */
export function durationFrom(min: string, max = '24d'): Parser<number> {
  return (text) => {
    const ms = Math.round(durationMsOf(text))
    if (ms >= durationMsOf(min) && ms <= durationMsOf(max)) return ms
    throw usage(`It must be a duration from ${min} to ${max}, such as 90s, 30m or 6h.`)
  }
}

/** Parses a finite duration that may be long, such as the lifetime of a token. */
export const lifetime: Parser<number> = durationFrom('1s', '36500d')

/** Parses a reference to a node: digits are an id, and anything else is a name. */
export function nodeReference(text: string): NodeReference {
  if (text === '') throw usage("It must be a node ID or name, as shown by 'quorumlite status'.")
  return /^\d+$/.test(text) ? Number(text) : text
}

/**
 * Makes a parser from a validation function of the API, so that a wrong value fails before the
 * command connects. `shown` is the part of the error that says what a right value is.
 */
export function checkedBy(
  check: (text: string) => unknown,
  shown: 'message' | 'hint' = 'message',
): Parser<string> {
  return (text) => {
    try {
      check(text)
      return text
    } catch (error) {
      if (!(error instanceof QuorumliteError)) throw error
      throw usage(error[shown])
    }
  }
}

export const databaseName: Parser<string> = checkedBy(checkDatabaseName, 'hint')

/** Parses `ALIAS=DATABASE`, and adds it to the attachments of earlier options. */
export function attachment(text: string, earlier: Attachment[] = []): Attachment[] {
  const [alias = '', database, ...rest] = text.split('=')
  if (database === undefined || rest.length > 0) throw usage('It must be ALIAS=DATABASE.')
  const attachments = [...earlier, { alias, database }]
  try {
    checkAttachments(attachments)
  } catch (error) {
    throw error instanceof QuorumliteError ? usage(error.message) : error
  }
  return attachments
}

export function repeatable(text: string, earlier: string[] = []): string[] {
  return [...earlier, text]
}

export function commaSeparated(text: string, earlier: string[] = []): string[] {
  return [...earlier, ...text.split(',')]
}

/** The version of a supervised program. */
export function appVersion(text: string): string {
  if (/^\d+(\.\d+)*$/.test(text)) return text
  throw usage('It must be a number, or numbers separated by dots, such as 5.1.2.')
}
