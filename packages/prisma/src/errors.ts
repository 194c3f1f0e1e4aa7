import { DriverAdapterError, type MappedError } from '@prisma/driver-adapter-utils'
import { QuorumliteError } from '@quorumlite/wire'

/**
 * Throws an error in the form that gives it a code of Prisma, such as P2002. Errors without an
 * equivalent keep their code: OUTCOME_UNKNOWN must not look like a failure.
 */
export function throwForPrisma(error: unknown): never {
  if (!(error instanceof QuorumliteError)) throw error
  const mapped = toMappedError(error)
  // Prisma copies only `code`, `message` and `meta` to its own error. The caller needs the original
  // for `ask()`.
  if (!mapped) throw Object.assign(error.copy(), { meta: { cause: error } })
  const converted = new DriverAdapterError({
    ...mapped,
    originalCode: error.code,
    originalMessage: error.message,
  })
  // Prisma does not convert the errors of a commit.
  throw mapped.kind === 'TransactionWriteConflict'
    ? Object.assign(converted, { code: 'P2034' })
    : converted
}

function toMappedError({ code, message, details }: QuorumliteError): MappedError | undefined {
  const { table, columns, sqliteCode = 1 } = details
  const constraint = columns && { constraint: { fields: [...columns] } }
  switch (code) {
    // SQLite reports ON DELETE RESTRICT with the code of a trigger.
    case 'CONSTRAINT_TRIGGER':
    case 'CONSTRAINT_FOREIGNKEY':
      return { kind: 'ForeignKeyConstraintViolation', constraint: { foreignKey: {} } }
    case 'CONSTRAINT':
    case 'CONSTRAINT_CHECK':
    case 'CONSTRAINT_DATATYPE':
      return { kind: 'sqlite', extendedCode: sqliteCode, message }
    case 'CONSTRAINT_UNIQUE':
    case 'CONSTRAINT_PRIMARYKEY':
      return { kind: 'UniqueConstraintViolation', ...constraint, ...(table && { table }) }
    case 'CONSTRAINT_NOTNULL':
      return { kind: 'NullConstraintViolation', ...constraint }
    case 'TRANSACTION_CONFLICT':
    case 'TRANSACTION_LOST':
      // P2034, after which applications run a transaction again.
      return { kind: 'TransactionWriteConflict' }
    case 'SQL_ERROR':
      return toMissingObject(message) ?? { kind: 'sqlite', extendedCode: sqliteCode, message }
    default:
      return undefined
  }
}

function toMissingObject(message: string): MappedError | undefined {
  const table = /^no such table: (.+)/.exec(message)?.[1]
  if (table) return { kind: 'TableDoesNotExist', table }
  const column = /(?:^no such column:|has no column named) (.+)/.exec(message)?.[1]
  return column ? { kind: 'ColumnNotFound', column } : undefined
}
