import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Database } from '@quorumlite/client'
import { checkDatabase } from '@quorumlite/client/internal'
import { chunksOf, type InputSource, openInput } from '../input/open-input.ts'
import { checkCsvOptions, loadCsvFile } from './load-csv-file.ts'
import type { LoadCsvOptions, LoadCsvResult } from './options.ts'

/**
 * Creates a table from a CSV file, or appends the file's rows to a table, in one transaction.
 * Columns are matched by name. Memory use does not depend on the size of the file.
 *
 * @param source a path, the bytes of the file, or a stream. It may be compressed with gzip
 * @throws QuorumliteError INVALID_ARGUMENT if the file is ambiguous or does not fit the table. Its
 * `questions` list every problem, with the line and the options that settle it; the error of a row that violates a constraint, with its
 * line; any error that a transaction can throw
 * @example
 * const { rows } = await loadCsv(db, 'customers.csv', { table: 'customer', dateOrder: 'dmy' })
 */
export async function loadCsv(
  db: Database,
  source: InputSource,
  options: LoadCsvOptions,
): Promise<LoadCsvResult> {
  checkDatabase(db)
  checkCsvOptions(options)
  using input = await openInput(source, options.signal)
  const { name, content } = input
  async function* read(): AsyncIterable<Uint8Array> {
    for (const chunk of chunksOf(content)) {
      yield chunk
      // The application's other work, and signals, get a turn.
      await nextTurn()
    }
  }
  return await loadCsvFile(db, { name, size: content.size, read }, options)
}
