// The entry point for code that also runs in a browser. It imports nothing from Node or from the
// rest of this package.

export * from './array-binder.ts'
export * from './column-types.ts'
export { CONSTRAINT_CODES } from './constraint-codes.ts'
export { type CsvFormat, type CsvOptions, CsvWriter, isQuotedWhenExact } from './csv-writer.ts'
export { looksLikeNull, removeApostrophes } from './spreadsheet-text.ts'
export * from './describe-bytes.ts'
export * from './parse-pragma.ts'
export * from './quoting.ts'
export * from './statement-splitter.ts'
export * from './stored-values.ts'
export * from './tokenizer.ts'
