export { QuorumliteDialect, type QuorumliteDialectConfig } from './dialect.ts'
