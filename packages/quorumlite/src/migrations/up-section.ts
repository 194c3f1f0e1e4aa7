import type { Migration } from '@quorumlite/client'
import { QuorumliteError, tokenize } from '@quorumlite/wire'

/** The comments with which tools divide a file. */
const SECTIONS: readonly { readonly up?: RegExp; readonly down: RegExp }[] = [
  { down: /^--\s*\+(goose|migrate)\s+down\b/i },
  { down: /^--\s*migrate:down\b/i },
  { down: /^---- create above \/ drop below ----/ },
  { down: /^--\s*\/\/\s*@UNDO\b/ },
  // The npm package `sqlite`. Without the first comment, the second may be an ordinary one.
  { up: /^--\s*up( migration)?\s*$/i, down: /^--\s*down( migration)?\s*$/i },
]
const UP = /^--\s*(\+(goose|migrate)\s+up|migrate:up)\b/i
/** A statement before these needs no semicolon. */
const END_OF_STATEMENT = /^(--\s*\+(goose|migrate)\s+StatementEnd\b|--> statement-breakpoint)/i
/** These change the meaning of the text. */
const UNSUPPORTED = /^--\s*(\+goose\s+envsub\s+on|atlas:txtar|atlas:delimiter)\b/i

/**
 * The text of a migration without the sections that undo it. Lines keep their numbers.
 * @throws QuorumliteError INVALID_MIGRATIONS
 */
export function upSection({ name, sql }: Migration): string {
  const begun = new Set(SECTIONS.filter(({ up }) => !up))
  let isDown = false
  let result = ''
  for (const { kind, text } of tokenize(sql)) {
    if (kind === 'blank' && text.startsWith('--')) {
      if (UNSUPPORTED.test(text)) {
        const message = `migration ${name} has the directive '${text.trim()}', which is not supported`
        throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint: 'Write it as plain SQL.' })
      }
      for (const section of SECTIONS) if (section.up?.test(text)) begun.add(section)
      if (UP.test(text)) isDown = false
      else isDown ||= [...begun].some(({ down }) => down.test(text))
      if (!isDown && (END_OF_STATEMENT.test(text) || UP.test(text))) result += ';'
    }
    result += isDown ? text.replace(/[^\n]+/g, '') : text
  }
  return result
}
