// Separates the statements that apply a migration from the statements that undo it.

import { firstTokens, foldName, splitStatements, tokenize, unquoteName } from '@quorumlite/wire'
import { checkText, refusedAt } from './check-text.ts'
import { isLiquibaseFile, parseChangeset } from './liquibase-file.ts'
import type { LoadedMigration } from './load-migrations.ts'
import { passOverride } from './overrides.ts'
import { needsUpMarker, parseMarkers, type SectionMarker } from './section-marker.ts'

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
const END_OF_STATEMENT = /^(--\s*\+[\w.-]+\s+StatementEnd\b|--> statement-breakpoint)/i
const NO_CHANGE = /^(begin|commit|end|pragma|vacuum|analyze|;)$/i

const MARK_SECTIONS =
  "Start the file with the line '-- migrate:up', and put the line '-- migrate:down' before the statements that undo it, or at the end if there are none."

/** Statements that may or may not be meant to run. */
interface Doubt {
  readonly sections: readonly Section[]
  readonly offset: number
  readonly reason: string
  readonly fix: string
}

/** The sections that certainly undo a migration, and the doubts about others. */
interface Reading {
  readonly down: Set<Section>
  readonly doubts: Doubt[]
}

/**
 * The text of a migration without the sections that undo it. Lines keep their numbers. A section is
 * left out only if its marker has the form of a tool's. Any other comment that may begin a down
 * section is an error, because running the section and skipping it can both lose data.
 *
 * @throws QuorumliteError INVALID_MIGRATIONS
 */
export function upSection(migration: LoadedMigration): string {
  checkText(migration)
  const sections = splitAtMarkers(migration.sql)
  const { down, doubts } = migration.overrides.includes('run-all')
    ? { down: new Set<Section>(), doubts: [] }
    : read(sections)
  const [doubt] = doubts
  if (doubt && !migration.overrides.includes('skip-ambiguous')) {
    const skip = `If the file cannot be edited, ${passOverride(migration, 'skip-ambiguous')} to skip these statements`
    // Running all statements is no remedy if others certainly undo the migration.
    const hasUndo = [...down].some((it) => hasChange(it) && !doubt.sections.includes(it))
    const run = hasUndo ? '' : `, or ${passOverride(migration, 'run-all')} to run them`
    throw refusedAt(migration, doubt.offset, doubt.reason, `${doubt.fix} ${skip}${run}.`)
  }
  const skipped = new Set([...down, ...doubts.flatMap((it) => it.sections)])
  return sections.map((it) => (skipped.has(it) ? it.sql.replace(/[^\n]+/g, '') : it.sql)).join('')
}

/** Whether a file says that its statements apply a migration, whatever its name suggests. */
export function hasUpMarker(sql: string): boolean {
  return splitAtMarkers(sql).some(
    ({ marker }) => isUp(marker) && /^(tool|plain)$/.test(marker!.form),
  )
}

function read(sections: readonly Section[]): Reading {
  const byTool = sections.some(({ marker }) => marker?.form === 'tool' && isDown(marker))
  const reading = byTool ? readDirectives(sections) : readComments(sections)
  const { down, doubts } = reading
  // sql-migrate and Liquibase skip a statement before the first directive. goose and dbmate fail.
  const first = sections.findIndex(({ marker }) => marker?.form === 'tool')
  const early = isUp(sections[first]?.marker) ? sections.slice(0, first).filter(hasChange) : []
  if (early[0]) {
    doubts.unshift({
      sections: sections.slice(0, first),
      offset: early[0].firstChange!,
      reason: `a statement precedes '${quoted(sections[first]!)}'`,
      fix: 'Move the statement below that line, or remove it.',
    })
  }
  const skipped = [...down].find(hasChange)
  if (skipped && !sections.some((it) => hasChange(it) && !down.has(it))) {
    doubts.push({
      sections: [...down],
      offset: skipped.firstChange!,
      reason: 'all statements are in the down section',
      fix: "Move the statements to the up section. If it is meant to be empty, add 'select 1;'.",
    })
  }
  return reading
}

/** In a file with a tool's directives, all other comments are only comments. */
function readDirectives(sections: readonly Section[]): Reading {
  const reading: Reading = { down: new Set(), doubts: [] }
  const hasUp = sections.some(({ marker }) => marker?.form === 'tool' && !isDown(marker))
  let direction = 'up'
  for (const section of sections) {
    const { marker } = section
    const isDirective = marker?.form === 'tool'
    if (isDirective ? !marker.isOnOwnLine : direction === 'down' && !hasUp && isUp(marker))
      reading.doubts.push(ambiguous([section]))
    if (isDirective) direction = marker.direction
    if (direction === 'down') reading.down.add(section)
  }
  // On its own, a comment such as "-- state:down" may be a remark.
  const down = [...reading.down]
  if (
    !hasUp &&
    needsUpMarker(down[0]!.marker!.text) &&
    down.some(hasChange) &&
    !undoes(down, sections)
  )
    reading.doubts.push(ambiguous(down))
  return reading
}

function readComments(sections: readonly Section[]): Reading {
  const { down, doubts }: Reading = { down: new Set(), doubts: [] }
  const firstChange = sections.findIndex(hasChange)
  const lastChange = sections.findLastIndex(hasChange)
  const lastDestructive = sections.findLastIndex((it) => it.isDestructive)
  const lastUp = sections.findLastIndex(({ marker }, i) => isUp(marker) && i <= lastChange)
  let up: SectionMarker | undefined
  let next = 0
  for (const [i, section] of sections.entries()) {
    const { marker } = section
    if (!marker || i < next || i > lastChange) continue
    if (isUp(marker)) up ??= marker
    if (!isDown(marker)) continue
    if (up?.form === 'plain' && marker.form === 'plain' && marker.isOnOwnLine) {
      const end = lastUp > i ? lastUp : sections.length
      for (const it of sections.slice(i, end)) down.add(it)
      if (lastUp > i) doubts.push(ambiguous(sections.slice(end)))
      break
    }
    const isPair = marker.form === 'pair'
    const isHeading = marker.form === 'plain' || marker.form === 'heading'
    // Before the first statement, such a comment usually explains how to undo the migration.
    const mayUndo =
      i > firstChange
        ? isHeading || (up && marker.form === 'label') || i <= lastDestructive
        : hasChange(section) &&
          (lastUp > i ||
            (up && isHeading) ||
            (isHeading && section.isDestructive && !section.hasRemark))
    if (!isPair && !mayUndo) continue
    const end = sections.findIndex(
      (it, j) => j > i && isUp(it.marker) && isPair === (it.marker!.form === 'pair'),
    )
    next = end < 0 ? sections.length : end
    const range = sections.slice(i, next)
    // A pair is never skipped unasked, because remarks such as "round up" and "round down" are one too.
    if (range.some(hasChange)) doubts.push(ambiguous(range))
  }
  return { down, doubts }
}

/** Whether `down` drops, renames or deletes from something that the other sections name. */
function undoes(down: readonly Section[], all: readonly Section[]): boolean {
  const toName = ({ text }: { text: string }): string => foldName(unquoteName(text))
  const up = all.filter((it) => !down.includes(it))
  const names = new Set(up.flatMap(({ sql }) => firstTokens(sql, Infinity).map(toName)))
  return splitStatements(down.map(({ sql }) => sql).join('')).some(({ text, verb }) => {
    const words = firstTokens(text, Infinity).map(toName)
    if (verb === 'delete') return names.has(words[2] ?? '')
    const removes =
      verb === 'drop' || (verb === 'alter' && words.some((it) => /^(drop|rename)$/.test(it)))
    return removes && names.has(words.at(-1)!)
  })
}

function splitAtMarkers(sql: string): Section[] {
  let section: Section = { start: 0, sql: '' }
  const sections = [section]
  const comments = tokenize(sql)
    .filter(({ kind, text }) => kind === 'blank' && /^(--|\/\*)/.test(text))
    .toArray()
  const texts = comments.map(({ text }) => text)
  const markers = isLiquibaseFile(sql) ? texts.map(toChangesetMarker) : parseMarkers(texts)
  let commentCount = 0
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
    } else if (start === comments[commentCount]?.start) {
      const marker = markers[commentCount++]
      const isMarker = marker && depth === 0 && (marker.form === 'tool' || isLineStart || !verb)
      if (isMarker) {
        section = { marker: { ...marker, text, isOnOwnLine: isLineStart }, start, sql: '' }
        sections.push(section)
      } else if (!hasChange(section) && /\p{L}/u.test(text)) section.hasRemark = true
      const endsStatement = (isMarker && marker.form === 'tool') || END_OF_STATEMENT.test(text)
      if (endsStatement) section.sql += ';'
      if (endsStatement || (isMarker && /^(pair|plain|heading)$/.test(marker.form)))
        verb = undefined
    } else if (text.includes('\n')) isLineStart = true
    section.sql += text
  }
  return sections
}

/** Liquibase runs only its changesets, and keeps the undo statements inside `--rollback` comments. */
function toChangesetMarker(comment: string): SectionMarker | undefined {
  return parseChangeset(comment) && { direction: 'up', form: 'tool' }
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

function ambiguous(sections: readonly Section[]): Doubt {
  const first = sections[0]!
  const reason = `cannot tell whether the statements after '${quoted(first)}' apply the migration or undo it`
  return { sections, offset: first.start, reason, fix: MARK_SECTIONS }
}

function quoted({ marker }: Section): string {
  return marker!.text.slice(0, 80).split('\n')[0]!.trim()
}
