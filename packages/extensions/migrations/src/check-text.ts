// Finds text that a migration's own tool, or its author, reads differently than SQLite does.

import { QuorumliteError, type SqlToken, tokenize } from '@quorumlite/wire'
import type { StoredMigration } from './stored-migration.ts'
import { isFlywayFile } from './migration-name.ts'

/** Directives that decide whether statements run, or change their text. */
const UNSUPPORTED =
  /^--\s*(\+goose\s+envsub\s+on|atlas:(txtar|delimiter|import)|!\s*include|precondition-[\w-]+|ignoreLines:\w+|changeset\s+\S+:.*\b(context(Filter)?|dbms|labels|ignore|runAlways|runOnChange|failOnError)(?=:))\b/i
/** Tools other than Flyway that replace `${name}`: MyBatis and Liquibase. */
const HAS_PLACEHOLDERS = /^--\s*(\/\/\s*@UNDO|liquibase formatted sql)\b/im
const BREAKPOINT = '--> statement-breakpoint'

/** @throws QuorumliteError INVALID_MIGRATIONS */
export function checkText(migration: StoredMigration): void {
  const { name, sql, flywayConfig = '' } = migration
  const condition = /^\s*shouldExecute\s*=(?!\s*true\s*$).*/im.exec(flywayConfig)?.[0].trim()
  if (condition) {
    const message = `${name}.conf has the setting '${condition}', which is not supported`
    const hint = 'Remove the setting if the migration should run. Otherwise, remove the migration.'
    throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
  }
  if (sql.includes('\0'))
    throw refusedAt(migration, sql.indexOf('\0'), 'it has a NUL character', 'Save it as UTF-8.')
  const hasPlaceholders =
    (isFlywayFile(name.split('/').at(-1)!) || HAS_PLACEHOLDERS.test(sql)) &&
    !/^\s*placeholderReplacement\s*=\s*false\s*$/im.test(flywayConfig)
  for (const token of tokenize(sql)) {
    if (token.kind === 'blank') checkComment(migration, token)
    else if (hasPlaceholders) checkPlaceholder(migration, token)
  }
}

export function refusedAt(
  { name, sql }: StoredMigration,
  offset: number,
  reason: string,
  hint: string,
): QuorumliteError {
  const line = sql.slice(0, offset).split('\n').length
  const message = `migration ${name} is refused at line ${line}: ${reason}`
  return new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
}

function checkComment(migration: StoredMigration, { text, start, unclosed }: SqlToken): void {
  const refuse = (reason: string, hint: string): never => {
    throw refusedAt(migration, start, reason, hint)
  }
  if (unclosed && text.trim() !== '/*')
    refuse('a comment is never closed, and hides the statements after it', 'Add the missing */.')
  if (text.startsWith('/*') && text.includes(BREAKPOINT)) {
    refuse(
      'its statements are commented out, as drizzle-kit pull writes them',
      'Uncomment the statements. If the database already has these tables, also set `baseline` (--baseline) to this migration.',
    )
  }
  if (!text.startsWith('--')) return
  if (/[\r\u0085\u2028\u2029]/.test(text.trimEnd())) {
    refuse(
      'a comment ends without a line feed, so SQLite would skip the text after it',
      'Save the file with LF or CRLF line endings.',
    )
  }
  if (text.startsWith(BREAKPOINT) && /^\s*[a-z]/i.test(text.slice(BREAKPOINT.length)))
    refuse(`a statement follows '${BREAKPOINT}'`, 'Start the statement on a new line.')
  const directive = UNSUPPORTED.exec(text)?.[0]
  if (directive)
    refuse(`the directive '${directive}' is not supported`, 'Rewrite the migration as plain SQL.')
}

function checkPlaceholder(migration: StoredMigration, { text, start }: SqlToken): void {
  // Outside quotes, the brace is the next token.
  const index = migration.sql.slice(start, start + text.length + 1).indexOf('${')
  if (index < 0) return
  const at = start + index
  const placeholder = /^[^}\n]*\}?/.exec(migration.sql.slice(at, at + 80))![0]
  const hint = `Replace the placeholder with its value. If it is meant literally, put placeholderReplacement=false in ${migration.name}.conf, or write '$' || '{'.`
  throw refusedAt(migration, at, `the placeholder ${placeholder} has no value`, hint)
}
