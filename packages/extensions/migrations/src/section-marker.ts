// Recognizes the comments that divide a migration file into an up and a down section.

export interface SectionMarker {
  readonly direction: 'up' | 'down'
  /**
   * - `tool`: the directive of one migration tool, such as `-- +goose Down`.
   * - `plain`: the word "up" or "down" alone, as in `-- Down`, `-- !Downs` or `-- Down Migration`.
   * - `heading`: another word for the direction alone, such as `-- Rollback`.
   * - `label`: such a word before a description, such as `-- DOWN: remove the column`.
   * - `prose`: a sentence that begins with such a word, such as `-- To undo this, run`.
   */
  readonly form: 'tool' | 'plain' | 'heading' | 'label' | 'prose'
}

const TOOL_DIRECTIVE = /^--\s*(?:\+(?:goose|migrate)\s+|migrate:)(up|down)(?!\S)/i
/** The directives of tern and MyBatis, whose files need no up marker. */
const LONE_DOWN = /^(---- create above \/ drop below ----|--\s*\/\/\s*@UNDO\b)/

const PLAIN = /^(migrat(e|ion) )?(up|down)s?( migration)?$/
const UP_WORD = /^(ups?|upgrade|forwards?|apply|deploy)$/
const DOWN_WORD =
  /^(downs?|downgrades?|rollbacks?|undo(es)?|reverts?|reverse|reversal|backwards?|backout|teardown)$/
/** Words that can accompany the direction in a marker without changing its meaning. */
const FILLER = new Set(
  `a and begin below case change changes code commands database db emergency everything following for
  goose here how if in instructions manual micrate mig migrate migration migrations name needed of only
  optional part plan procedure run schema script section sql start statements step steps the this to
  use v`.split(/\s+/),
)
/** The direction is at the start of a marker, so the rest of a long comment is not read. */
const CHARACTERS_MAX = 400

export function parseMarker(comment: string): SectionMarker | undefined {
  const directive = TOOL_DIRECTIVE.exec(comment)?.[1]?.toLowerCase()
  if (directive) return { direction: directive === 'up' ? 'up' : 'down', form: 'tool' }
  if (LONE_DOWN.test(comment)) return { direction: 'down', form: 'tool' }

  const text = comment
    .replace(/^[^\p{L}\d]+/u, '')
    .slice(0, CHARACTERS_MAX)
    .replaceAll(/(\p{Ll})(\p{Lu})/gu, '$1 $2')
    .toLowerCase()
    .replaceAll(/\b(roll|back|tear)(?:ing)?[ _-](back|out|down)\b/g, '$1$2')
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

function significantWords(text: string): string[] {
  return (text.match(/\p{L}+/gu) ?? []).filter((word) => !FILLER.has(word))
}

function directionOf(word = ''): SectionMarker['direction'] | undefined {
  return UP_WORD.test(word) ? 'up' : DOWN_WORD.test(word) ? 'down' : undefined
}
