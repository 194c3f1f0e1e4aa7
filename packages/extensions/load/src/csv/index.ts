// The CSV loader by itself, for the command and the gateway.

export { loadCsv } from './load-csv.ts'
export { checkCsvOptions, loadCsvFile } from './load-csv-file.ts'
export type { CsvFormatOptions, CsvProgress, LoadCsvOptions, LoadCsvResult } from './options.ts'
export { CsvRefusal, flagsOf, shellWord, withSuggestions } from './questions.ts'
