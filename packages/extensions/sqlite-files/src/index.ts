export type { FileContent } from './file-content.ts'
export { readCommitted } from './read-committed-file.ts'
export { readDatabaseFile, toImportable } from './read-database-file.ts'
export { TemporaryFile } from './temporary-file.ts'
