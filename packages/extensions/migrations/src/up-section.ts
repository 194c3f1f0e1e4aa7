// Separates the statements that apply a migration from the statements that undo it.

import { type QuorumliteError, tokenize } from '@quorumlite/wire'
import { checkText, refusedAt } from './check-text.ts'
import type { StoredMigration } from './stored-migration.ts'
import { parseMarker, type SectionMarker } from './section-marker.ts'

interface Section {
  /** The comment that begins the section. Undefined for the text before the first marker. */
  readonly marker?: SectionMarker & { readonly text: string; readonly isOnOwnLine: boolean }
  readonly start: number
  /** The section's text, with a semicolon for each comment that ends a statement. */
  sql: string
  /** The offset of the first statement that can change the database. */
  firstChange?: number
  /** Whether a statement removes or overwrites something, as nearly every down section does. */
  isDestructive?: boolean
  /** Whether a comment with words precedes the first change. */
  hasRemark?: boolean
}

/** Comments that end a statement, which then needs no semicolon. */
const END_OF_STATEMENT = /^(--\s*\+(goose|migrate)\s+StatementEnd\b|--> statement-breakpoint)/i
const NO_CHANGE = /^(begin|commit|end|pragma|vacuum|analyze|;)$/i

/**
 * The text of a migration without the sections that undo it. Lines keep their numbers. A section is
 * left out only if a known tool would leave it out. Any other comment that may begin a down section
 * is an error, because running the section and skipping it can both lose data.
 *
 * @throws QuorumliteError INVALID_MIGRATIONS
 */
export function upSection(migration: StoredMigration): string {
  checkText(migration)
  const sections = splitAtMarkers(migration.sql)
  checkPreamble(migration, sections)
  const byTool = sections.some(({ marker }) => marker?.form === 'tool' && isDown(marker))
  const down = byTool ? downOfTool(migration, sections) : downOfComments(migration, sections)
  const skipped = [...down].find(hasChange)
  if (skipped && !sections.some((it) => hasChange(it) && !down.has(it))) {
    const hint =
      "Move the statements to the up section. If it is meant to be empty, add 'select 1;'."
    throw refusedAt(migration, skipped.firstChange!, 'all statements are in the down section', hint)
  }
  return sections.map((it) => (down.has(it) ? it.sql.replace(/[^\n]+/g, '') : it.sql)).join('')
}

/** Whether a file says that its statements apply a migration, whatever its name suggests. */
export function hasUpMarker(sql: string): boolean {
  return splitAtMarkers(sql).some(
    ({ marker }) => isUp(marker) && /^(tool|plain)$/.test(marker!.form),
  )
}

/** sql-migrate skips a statement before the first directive, and goose and dbmate fail. */
function checkPreamble(migration: StoredMigration, sections: readonly Section[]): void {
  const first = sections.findIndex(({ marker }) => marker?.form === 'tool')
  const early = isUp(sections[first]?.marker) && sections.slice(0, first).find(hasChange)
  if (!early) return
  const hint = 'Move the statement below the up marker, or remove it.'
  throw refusedAt(migration, early.firstChange!, 'a statement precedes the up marker', hint)
}

/** In a file with a tool's directives, all other comments are only comments. */
function downOfTool(migration: StoredMigration, sections: readonly Section[]): Set<Section> {
  const down = new Set<Section>()
  const hasUp = sections.some(({ marker }) => marker?.form === 'tool' && !isDown(marker))
  let direction = 'up'
  for (const section of sections) {
    const { marker } = section
    if (marker?.form === 'tool') {
      if (!marker.isOnOwnLine) throw ambiguous(migration, section)
      direction = marker.direction
    } else if (direction === 'down' && !hasUp && isUp(marker)) throw ambiguous(migration, section)
    if (direction === 'down') down.add(section)
  }
  return down
}

function downOfComments(migration: StoredMigration, sections: readonly Section[]): Set<Section> {
  // Liquibase keeps the undo statements inside its `--rollback` comments.
  if (/^\s*--\s*liquibase formatted sql/i.test(migration.sql)) return new Set()
  const lastChange = sections.findLastIndex(hasChange)
  const lastDestructive = sections.findLastIndex((it) => it.isDestructive)
  const lastUp = sections.findLastIndex(({ marker }, i) => isUp(marker) && i <= lastChange)
  let up: SectionMarker | undefined
  let followsChange = false
  for (const [i, section] of sections.entries()) {
    const { marker } = section
    if (isUp(marker)) up ??= marker
    else if (marker && isDown(marker) && i <= lastChange) {
      if (up?.form === 'plain' && marker.form === 'plain' && marker.isOnOwnLine) {
        if (lastUp > i) throw ambiguous(migration, sections[lastUp]!)
        return new Set(sections.slice(i))
      }
      const isHeading = marker.form === 'plain' || marker.form === 'heading'
      // Before the first statement, such a comment usually explains how to undo the migration.
      const mayUndo = followsChange
        ? isHeading || (up && marker.form === 'label') || i <= lastDestructive
        : hasChange(section) &&
          (lastUp > i ||
            (up && isHeading) ||
            (isHeading && section.isDestructive && !section.hasRemark))
      if (mayUndo) throw ambiguous(migration, section)
    }
    followsChange ||= hasChange(section)
  }
  return new Set()
}

function splitAtMarkers(sql: string): Section[] {
  let section: Section = { start: 0, sql: '' }
  const sections = [section]
  let depth = 0
  let isLineStart = true
  let verb: string | undefined
  for (const { kind, text, start } of tokenize(sql)) {
    if (kind !== 'blank') {
      const word = kind === 'word' ? text.toLowerCase() : ''
      if (!verb && !NO_CHANGE.test(text)) section.firstChange ??= start
      if (
        verb
          ? verb === 'alter' && /^(drop|rename)$/.test(word)
          : /^(drop|delete|update)$/.test(word)
      )
        section.isDestructive = true
      verb = text === ';' ? undefined : (verb ?? text.toLowerCase())
      depth = text === ';' ? 0 : depth + Number(text === '(') - Number(text === ')')
      isLineStart = false
    } else if (/^(--|\/\*)/.test(text)) {
      const marker = parseMarker(text)
      const isMarker = marker?.form === 'tool' || (marker && depth === 0 && (isLineStart || !verb))
      if (isMarker) {
        section = { marker: { ...marker, text, isOnOwnLine: isLineStart }, start, sql: '' }
        sections.push(section)
      } else if (!hasChange(section) && /\p{L}/u.test(text)) section.hasRemark = true
      const endsStatement = marker?.form === 'tool' || END_OF_STATEMENT.test(text)
      if (endsStatement) section.sql += ';'
      if (endsStatement || (isMarker && /^(plain|heading)$/.test(marker.form))) verb = undefined
    } else if (text.includes('\n')) isLineStart = true
    section.sql += text
  }
  return sections
}

function hasChange({ firstChange }: Section): boolean {
  return firstChange !== undefined
}

function isUp(marker: SectionMarker | undefined): boolean {
  return marker?.direction === 'up' && marker.form !== 'prose'
}

function isDown(marker: SectionMarker): boolean {
  return marker.direction === 'down'
}

function ambiguous(migration: StoredMigration, { marker, start }: Section): QuorumliteError {
  const comment = marker!.text.slice(0, 80).split('\n')[0]!.trim()
  const reason = `cannot tell whether the statements after '${comment}' apply the migration or undo it`
  const hint =
    "Start the file with the line '-- migrate:up', and put the line '-- migrate:down' before the statements that undo it, or at the end if there are none."
  return refusedAt(migration, start, reason, hint)
}
