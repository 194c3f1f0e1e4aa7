// The definition is in ../browser, because that entry point can import only its own files.

export * from '../browser/column-types.ts'
export * from '../browser/stored-values.ts'
