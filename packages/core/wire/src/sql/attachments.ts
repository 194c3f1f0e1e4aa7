// Checks the databases that a read attaches. The driver does this before it sends anything, and the
// node does it again.

import type { Attachment } from '../../generated/messages.js'
import { QuorumliteError } from '../errors.ts'
import { limitExceeded } from '../limit-errors.ts'
import { ATTACHED_DATABASES_MAX } from '../limits.ts'
import { checkDatabaseName } from '../name-rules.ts'

export type { Attachment }

const ALIAS = /^[A-Za-z_]\w{0,63}$/

/**
 * Checks the number, the aliases and the names of attached databases.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 */
export function checkAttachments(attachments: readonly Attachment[]): void {
  if (attachments.length > ATTACHED_DATABASES_MAX) {
    const message = `a read attaches ${attachments.length} databases, more than ${ATTACHED_DATABASES_MAX}`
    const hint =
      'Read them in groups, or copy them to one place with syncToDuckDB() of quorumlite/duckdb.'
    throw limitExceeded('INVALID_ARGUMENT', 'attachedDatabasesMax', message, { hint })
  }
  // SQLite compares the names of schemas without case.
  const taken = new Set(['main', 'temp'])
  for (const { alias, database } of attachments) {
    if (!ALIAS.test(alias)) throw badAlias(alias, 'is not a plain name')
    if (taken.has(alias.toLowerCase())) throw badAlias(alias, 'is already in use')
    taken.add(alias.toLowerCase())
    checkDatabaseName(database)
  }
}

export function writeWithAttachments(): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', 'attach is only for reads, and this may write', {
    hint: 'A write changes one database. Give attach to query(), stream(), or a transaction with readOnly, and pass on what it has read as parameters.',
  })
}

function badAlias(alias: string, problem: string): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', `the alias '${alias.slice(0, 64)}' ${problem}`, {
    hint: "Write attach: { alias: 'database' }. An alias has up to 64 letters, digits and underscores, does not begin with a digit, and is neither main nor temp. Its case does not matter.",
  })
}
