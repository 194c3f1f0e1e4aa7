import { Command, CommanderError } from '@commander-js/extra-typings'
import { QuorumliteError } from '@quorumlite/wire'
import { addCsvFlags, csvOptionsOf, describeCsvResult, ENCODING_HELP } from '../load/csv-flags.ts'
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
): Promise<string[]> {
  const command = new Command('.import')
    .argument('<FILE>')
    .argument('<TABLE>')
    .option('--encoding <NAME>', ENCODING_HELP)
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
  const { loadCsv } = await import('@quorumlite/load/csv')
  const db = (await session.client(signal)).database(session.database)
  const options = { ...csvOptionsOf(flags), encoding: flags.encoding, table, signal }
  return describeCsvResult(await loadCsv(db, file, options))
}
