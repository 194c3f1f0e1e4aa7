import { CsvWriter } from '@quorumlite/wire/browser'
import type { Value } from '../values.ts'

export function createCsvWriter(isForSpreadsheet: boolean): CsvWriter {
  return new CsvWriter({ format: isForSpreadsheet ? 'spreadsheet' : 'exact', integers: 'bigint' })
}

/** Whether CSV for a spreadsheet has to change any of these values. */
export function needsEscaping(rows: readonly (readonly Value[])[]): boolean {
  const writer = createCsvWriter(true)
  for (const row of rows) {
    writer.line(row)
    if (writer.escapedCount > 0) return true
  }
  return false
}
