import { SQLite } from '@codemirror/lang-sql'
import { highlightCode, tagHighlighter, tags } from '@lezer/highlight'
import type { ComponentChild } from 'preact'
import { useMemo } from 'preact/hooks'

/** Maps SQL tokens to CSS classes, both for `SqlText` and for the editor. */
export const SQL_HIGHLIGHTER = tagHighlighter([
  { tag: [tags.keyword, tags.null, tags.bool], class: 'sql-keyword' },
  { tag: tags.typeName, class: 'sql-type' },
  { tag: tags.string, class: 'sql-string' },
  { tag: tags.special(tags.string), class: 'sql-name' },
  { tag: tags.number, class: 'sql-number' },
  { tag: tags.comment, class: 'sql-comment' },
])

export function SqlText({ sql }: { sql: string }) {
  const parts = useMemo(() => {
    const spans: ComponentChild[] = []
    const put = (text: string, classes: string) =>
      spans.push(classes ? <span class={classes}>{text}</span> : text)
    highlightCode(sql, SQLite.language.parser.parse(sql), SQL_HIGHLIGHTER, put, () => put('\n', ''))
    return spans
  }, [sql])
  return <code>{parts}</code>
}
