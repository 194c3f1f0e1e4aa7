import { firstWord, firstWords } from '../browser/tokenizer.ts'

const CREATE_TEMPORARY =
  /^create (temp |temporary |(virtual |unique )?\w+ (if not exists )?\W?temp\W? \. )/

/** Whether the statement is `CREATE TEMP …`, or creates an object named `temp.x`. */
export function createsTemporaryObject(sql: string): boolean {
  return firstWord(sql) === 'create' && CREATE_TEMPORARY.test(firstWords(sql, 9))
}
