import { Command, CommanderError } from '@commander-js/extra-typings'
import { QuorumliteError } from '@quorumlite/wire'
import { addCsvFlags, csvOptionsOf, describeCsvResult, ENCODING_HELP } from '../load/csv-flags.ts'
import { printableLines } from '../output.ts'
import type { Session } from './session.ts'

export const IMPORT_USAGE = '.import FILE TABLE'

/**
 * Runs `.import`, and returns the lines that describe its result.
 *
 * @throws QuorumliteError
 */
export async function importCsv(
  session: Session,
  args: readonly string[],
  signal: AbortSignal,
): Promise<{ lines: string[]; isDryRun: boolean }> {
  const command = new Command('.import')
    .argument('<FILE>')
    .argument('<TABLE>')
    .option('--encoding <NAME>', ENCODING_HELP)
    .option('--dry-run')
    // The sqlite3 shell needs this flag.
    .option('--csv')
    .helpOption(false)
    .configureOutput({ outputError: () => undefined })
    .exitOverride()
  addCsvFlags(command)
  try {
    command.parse(args, { from: 'user' })
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error
    const message = `${error.message.replace(/^error: /, '')}; usage: ${IMPORT_USAGE} [CSV flags of quorumlite load]`
    throw new QuorumliteError('INVALID_ARGUMENT', message)
  }
  const [file, table] = command.processedArgs
  const flags = command.opts()
  const { CsvRefusal, flagsOf, loadCsv, withSuggestions } = await import('@quorumlite/load/csv')
  const db = (await session.client(signal)).database(session.database)
  const { encoding, dryRun } = flags
  try {
    const result = await loadCsv(db, file, {
      ...csvOptionsOf(flags),
      encoding,
      dryRun,
      table,
      signal,
    })
    if (result.questions?.length) throw new CsvRefusal(file, result.questions)
    return { lines: describeCsvResult(result), isDryRun: dryRun === true }
  } catch (error) {
    if (!(error instanceof CsvRefusal)) throw error
    const answers = flagsOf(withSuggestions({}, error.questions))
    const command = ['.import', ...args, ...answers].map(quoteWord).join(' ')
    const advice = answers.length > 0 ? `\nCheck the first answers, and edit:\n  ${command}\n` : ''
    throw new ImportRefusal(error.code, printableLines(error.message + advice))
  }
}

/** The shell does not shorten its message, which has a line for each question. */
export class ImportRefusal extends QuorumliteError {}

/** The words of a dot command have no escapes. */
function quoteWord(word: string): string {
  if (/^[^\s'"]+$/.test(word)) return word
  return word.includes("'") ? `"${word}"` : `'${word}'`
}
