import type { Client } from '@quorumlite/client'
import type { CsvFormatOptions, LoadCsvResult } from '@quorumlite/load/csv'
import type { InputSource } from '@quorumlite/load/input'
import type { CommandIo } from '../command-types.ts'
import { describeProgress } from '../parse-size.ts'

export interface CsvTarget extends CsvFormatOptions {
  readonly database: string
  readonly table: string
}

/** Loads a CSV file into a table. The database is created only if the file is accepted. */
export async function fromCsv(
  client: Client,
  source: InputSource,
  { database, ...options }: CsvTarget,
  io: CommandIo,
): Promise<LoadCsvResult> {
  const { loadCsv } = await import('@quorumlite/load/csv')
  const { signal } = io
  return loadCsv(client.database(database), source, {
    ...options,
    signal,
    createDatabase: () => client.createDatabase(database, { ifNotExists: true, signal }),
    onProgress: ({ phase, bytes, bytesTotal }) =>
      io.progress(describeProgress(phase, bytes, bytesTotal)),
  })
}
