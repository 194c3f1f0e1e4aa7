// Recognizes the comments that divide a migration file into an up and a down section.

export interface SectionMarker {
  readonly direction: 'up' | 'down'
  /**
   * - `tool`: a directive with any tool's name, such as `-- +goose Down` or `-- migrate:down`.
   * - `pair`: one of two comments that differ only in their direction, such as `-- rambler down`.
   * - `plain`: the word "up" or "down" alone, as in `-- Down`, `-- !Downs` or `-- Down Migration`.
   * - `heading`: another word for the direction alone, such as `-- Rollback`.
   * - `label`: such a word before a description, such as `-- DOWN: remove the column`.
   * - `prose`: a sentence that begins with such a word, such as `-- To undo this, run`.
   */
  readonly form: 'tool' | 'pair' | 'plain' | 'heading' | 'label' | 'prose'
}

const TOOL_DIRECTIVE = /^--\s*(?:\+\p{L}[\p{L}\d_.-]*\s+|\p{L}[\p{L}\d_.-]*:)(up|down)(?!\S)/iu
/** The directives of tern and MyBatis, whose files need no up marker. */
const LONE_DOWN = /^(---- create above \/ drop below ----|--\s*\/\/\s*@UNDO\b)/

const PLAIN = /^(migrat(e|ion) )?(up|down)s?( migration)?$/
const UP_WORD = /^(ups?|upgrade|forwards?|apply|deploy)$/
const DOWN_WORD =
  /^(downs?|downgrades?|rollbacks?|undo(es)?|reverts?|reverse|reversal|backwards?|backout|teardown)$/
/** Words that can accompany the direction in a marker without changing its meaning. */
const FILLER = new Set(
  `a and begin below case change changes code commands database db emergency everything following for
  here how if in instructions manual migrate migration migrations name needed of only
  optional part plan procedure run schema script section sql start statements step steps the this to
  use v`.split(/\s+/),
)
/** The direction is at the start of a marker, so the rest of a long comment is not read. */
const CHARACTERS_MAX = 400

/** A comment with one name, such as `db-tool`, before its last word. */
const ONE_NAME = /^[^\p{L}\d]*[\p{L}\d][^\s]*(?:\s+\p{L}+)?[^\p{L}\d]*$/u
/** Options after a direction, such as `transaction:false` or `(no transaction)`. */
const OPTIONS = /(?: +[\w-]+[:=]\S+)+ *$| *\([^()]*\) *$/

/** Returns the marker that each comment of a file is, if any. */
export function parseMarkers(comments: readonly string[]): (SectionMarker | undefined)[] {
  const splits = comments.map(splitAtDirection)
  const present = new Set(splits.map((it) => it && `${it.direction} ${it.others}`))
  return comments.map((comment, i) => {
    const marker = parseMarker(comment)
    if (!splits[i] || marker?.form === 'tool' || marker?.form === 'plain') return marker
    const { direction, others, isLast } = splits[i]
    const isPaired = present.has(`up ${others}`) && present.has(`down ${others}`)
    if (isPaired && isLast) return { direction, form: 'pair' }
    // The comment may just as well be a remark, such as "scale down".
    const mayBeDown = direction === 'down' && (isPaired || (isLast && ONE_NAME.test(comment)))
    return mayBeDown && marker?.direction !== 'down' ? { direction, form: 'prose' } : marker
  })
}

/** Whether a marker is the directive of a tool that also demands an up marker. */
export function needsUpMarker(comment: string): boolean {
  return TOOL_DIRECTIVE.test(comment)
}

/** Finds the last direction in a comment in which other words precede it. */
function splitAtDirection(
  comment: string,
): { direction: SectionMarker['direction']; others: string; isLast: boolean } | undefined {
  if (comment.length > CHARACTERS_MAX) return undefined
  const text = toLowerWords(comment.trim()).replace(OPTIONS, (options) =>
    directionOf(options.split(/[:=]/).at(-1)) ? options : '',
  )
  const words = text.match(/[\p{L}\d]+/gu) ?? []
  const index = words.findLastIndex((word) => directionOf(word))
  if (index < 1) return undefined
  const others = words.toSpliced(index, 1).join(' ')
  return { direction: directionOf(words[index])!, others, isLast: index === words.length - 1 }
}

function parseMarker(comment: string): SectionMarker | undefined {
  const directive = TOOL_DIRECTIVE.exec(comment)?.[1]?.toLowerCase()
  if (directive) return { direction: directive === 'up' ? 'up' : 'down', form: 'tool' }
  if (LONE_DOWN.test(comment)) return { direction: 'down', form: 'tool' }

  const text = toLowerWords(comment.replace(/^[^\p{L}\d]+/u, '').slice(0, CHARACTERS_MAX))
  const words = significantWords(text)
  const direction = directionOf(words[0])
  if (!direction) {
    const isTagged = DOWN_WORD.test(significantWords(/[([](.*)[)\]]/.exec(text)?.[1] ?? '').join())
    return isTagged ? { direction: 'down', form: 'prose' } : undefined
  }
  if (PLAIN.test(text.match(/[\p{L}\d]+/gu)!.join(' '))) return { direction, form: 'plain' }
  const isHeading = (some: string[]): boolean => some.every((it) => directionOf(it) === direction)
  if (isHeading(words)) return { direction, form: 'heading' }
  const label = text
    .split(/[:(\n]| [-–—] /)
    .map(significantWords)
    .find((some) => some.length > 0)!
  if (isHeading(label)) return { direction, form: 'label' }
  // These words also begin ordinary comments, such as "backward compatibility" and "reverse index".
  return /^(backward|reverse)/.test(words[0]!) ? undefined : { direction, form: 'prose' }
}

function toLowerWords(text: string): string {
  return text
    .replaceAll(/([\p{Ll}\d])(\p{Lu})/gu, '$1 $2')
    .toLowerCase()
    .replaceAll(/\b(roll|back|tear)(?:ing)?[ _-](back|out|down)\b/g, '$1$2')
}

function significantWords(text: string): string[] {
  return (text.match(/\p{L}+/gu) ?? []).filter((word) => !FILLER.has(word))
}

function directionOf(word = ''): SectionMarker['direction'] | undefined {
  return UP_WORD.test(word) ? 'up' : DOWN_WORD.test(word) ? 'down' : undefined
}
