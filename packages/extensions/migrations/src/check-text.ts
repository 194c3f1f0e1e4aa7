// Finds text that a migration's own tool, or its author, reads differently than SQLite does.

import { QuorumliteError, type SqlToken, tokenize } from '@quorumlite/wire'
import { isLiquibaseFile, parseChangeset } from './liquibase-file.ts'
import type { LoadedMigration } from './load-migrations.ts'
import { isFlywayFile } from './migration-name.ts'
import { passOverride } from './overrides.ts'

/** Directives that decide whether statements run, or change their text, after any tool's name. */
const UNSUPPORTED =
  /^--\s*(\+[\w.-]+\s+envsub\s+on|[\w.-]+:(txtar|delimiter|import)|!\s*include|include(All)?\s+(file|path)(?=:)|precondition-[\w-]+|ignoreLines:\w+)\b/i
/** Like Flyway and Liquibase, MyBatis replaces `${name}`. */
const MYBATIS_UNDO = /^--\s*\/\/\s*@UNDO\b/im
const BREAKPOINT = '--> statement-breakpoint'

/** @throws QuorumliteError INVALID_MIGRATIONS */
export function checkText(migration: LoadedMigration): void {
  const { name, sql, flywayConfig = '' } = migration
  const condition = /^\s*shouldExecute\s*=(?!\s*true\s*$).*/im.exec(flywayConfig)?.[0].trim()
  const hasDirectives = !migration.overrides.includes('ignore-directives')
  if (condition && hasDirectives) {
    const message = `${name}.conf has the setting '${condition}', which is not supported`
    const hint = `If the migration should not run, remove it. Otherwise, remove the setting, or ${passOverride(migration, 'ignore-directives')}.`
    throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
  }
  if (sql.includes('\0'))
    throw refusedAt(migration, sql.indexOf('\0'), 'it has a NUL character', 'Save it as UTF-8.')
  const hasPlaceholders =
    hasDirectives &&
    (isFlywayFile(name.split('/').at(-1)!) || isLiquibaseFile(sql) || MYBATIS_UNDO.test(sql)) &&
    !/^\s*placeholderReplacement\s*=\s*false\s*$/im.test(flywayConfig)
  for (const token of tokenize(sql)) {
    if (token.kind === 'blank') checkComment(migration, token)
    else if (hasPlaceholders) checkPlaceholder(migration, token)
  }
}

export function refusedAt(
  { name, sql }: LoadedMigration,
  offset: number,
  reason: string,
  hint: string,
): QuorumliteError {
  const line = sql.slice(0, offset).split('\n').length
  const message = `migration ${name} is refused at line ${line}: ${reason}`
  return new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
}

function checkComment(migration: LoadedMigration, { text, start, unclosed }: SqlToken): void {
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
  const directive = UNSUPPORTED.exec(text)?.[0] ?? parseChangeset(text)?.condition
  if (!directive || migration.overrides.includes('ignore-directives')) return
  refuse(
    `the directive '${directive}' is not supported`,
    `Rewrite the migration as plain SQL. To run it as if its directives were comments, ${passOverride(migration, 'ignore-directives')}.`,
  )
}

function checkPlaceholder(migration: LoadedMigration, { text, start }: SqlToken): void {
  // Outside quotes, the brace is the next token.
  const index = migration.sql.slice(start, start + text.length + 1).indexOf('${')
  if (index < 0) return
  const at = start + index
  const placeholder = /^[^}\n]*\}?/.exec(migration.sql.slice(at, at + 80))![0]
  const hint = `Replace the placeholder with its value. If it is meant literally, write '$' || '{', put placeholderReplacement=false in ${migration.name}.conf, or ${passOverride(migration, 'ignore-directives')}.`
  throw refusedAt(migration, at, `the placeholder ${placeholder} has no value`, hint)
}
