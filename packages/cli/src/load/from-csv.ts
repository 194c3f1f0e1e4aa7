import type { Client } from '@quorumlite/client'
import type { CsvFormatOptions } from '@quorumlite/load/csv'
import type { InputSource } from '@quorumlite/load/input'
import { QuorumliteError } from '@quorumlite/wire'
import type { CommandIo } from '../command-types.ts'
import { printableLines, toJson } from '../output.ts'
import { describeProgress } from '../parse-size.ts'
import { describeCsvResult } from './csv-flags.ts'

export interface CsvCommand extends CsvFormatOptions {
  readonly database: string
  readonly table: string
  readonly dryRun: boolean | undefined
  readonly json: boolean | undefined
  /** The words after `quorumlite`, which a refusal repeats. */
  readonly words: readonly string[]
}

/**
 * Loads a CSV file into a table, and prints the result. The database is created only if the file is
 * accepted.
 *
 * @returns false after a dry run whose JSON has open questions
 */
export async function fromCsv(
  client: Client,
  source: InputSource,
  { database, json, words, ...options }: CsvCommand,
  io: CommandIo,
): Promise<boolean> {
  const { CsvRefusal, flagsOf, loadCsv, shellWord, withSuggestions } =
    await import('@quorumlite/load/csv')
  const { signal } = io
  try {
    const result = await loadCsv(client.database(database), source, {
      ...options,
      signal,
      createDatabase: () => client.createDatabase(database, { ifNotExists: true, signal }),
      onProgress: ({ phase, bytes, bytesTotal }) =>
        io.progress(describeProgress(phase, bytes, bytesTotal)),
    })
    const { questions = [], columns } = result
    if (json) io.out(toJson({ database, ...result }))
    else if (columns.length > 0) io.out(describeCsvResult(result).join('\n'))
    if (json || questions.length === 0) return questions.length === 0
    throw new CsvRefusal(typeof source === 'string' ? source : 'the input', questions)
  } catch (error) {
    if (!(error instanceof CsvRefusal)) throw error
    const flags = flagsOf(withSuggestions({}, error.questions))
    const end = words.includes('--') ? words.indexOf('--') : words.length
    const command = ['quorumlite', ...words.toSpliced(end, 0, ...flags)].map(shellWord).join(' ')
    const advice = ` This command has the first answer to each question. Check them, and edit it:\n  ${command}`
    const hint = `Nothing was loaded.${flags.length > 0 ? advice : ''}`
    throw new QuorumliteError(error.code, printableLines(error.message), { hint })
  }
}
