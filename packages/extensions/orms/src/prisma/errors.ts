import { DriverAdapterError, type MappedError } from '@prisma/driver-adapter-utils'
import { QuorumliteError } from '@quorumlite/wire'

/**
 * Throws an error in the form that Prisma converts to one of its own codes, such as P2002. An error
 * without an equivalent keeps its code, because OUTCOME_UNKNOWN in particular must not look like a
 * definite failure.
 */
export function throwForPrisma(error: unknown): never {
  if (!(error instanceof QuorumliteError)) throw error
  const mapped = toMappedError(error)
  // Prisma copies only `code`, `message` and `meta` to its own error. The original error goes into
  // `meta`, because the application needs it to call `ask()` for the outcome of a write.
  if (!mapped) throw Object.assign(error.copy(), { meta: { cause: error } })
  const converted = new DriverAdapterError({
    ...mapped,
    originalCode: error.code,
    originalMessage: error.message,
  })
  // Prisma does not convert the errors of a commit, so a conflict gets its code here.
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
      // Prisma reports this as P2034, the code after which applications retry a transaction.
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
