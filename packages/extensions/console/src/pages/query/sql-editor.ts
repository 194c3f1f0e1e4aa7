import {
  acceptCompletion,
  autocompletion,
  closeBrackets,
  type CompletionSource,
  insertBracket,
  moveCompletionSelection,
} from '@codemirror/autocomplete'
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { sql, SQLite } from '@codemirror/lang-sql'
import { bracketMatching, syntaxHighlighting } from '@codemirror/language'
import { Compartment, type Extension } from '@codemirror/state'
import { EditorView, keymap, lineNumbers, placeholder } from '@codemirror/view'
import { quoteName } from '@quorumlite/wire/browser'
import { SQL_HIGHLIGHTER } from '../../ui/sql-text.tsx'

const THEME = EditorView.theme({
  '&': { height: '100%', fontSize: '13px' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'var(--mono)', lineHeight: '22px', fontVariantLigatures: 'none' },
  '.cm-content': { padding: '12px 0', caretColor: 'var(--text)' },
  '.cm-gutters': { background: 'var(--surface)', color: 'var(--text-muted)', border: 'none' },
  '.cm-lineNumbers .cm-gutterElement': { padding: '0 8px 0 16px', minWidth: '44px' },
  '.cm-placeholder': { color: 'var(--text-muted)' },
  '&.cm-focused .cm-matchingBracket': { background: 'var(--accent-soft)' },
  '.cm-tooltip': {
    background: 'var(--raised)',
    border: '1px solid var(--line)',
    borderRadius: '8px',
    boxShadow: 'var(--shadow-high)',
    padding: '4px',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': { fontFamily: 'var(--mono)' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': { padding: '4px 8px', borderRadius: '4px' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': {
    background: 'var(--accent-soft)',
    color: 'var(--text)',
  },
  '.cm-completionMatchedText': { textDecoration: 'none', color: 'var(--accent-text)' },
  '.cm-completionDetail': { color: 'var(--text-muted)', fontStyle: 'normal', marginLeft: '16px' },
  ...Object.fromEntries(
    ['keyword', 'type', 'string', 'number', 'comment'].map((kind) => [
      `.sql-${kind}`,
      { color: `var(--sql-${kind})` },
    ]),
  ),
})

/**
 * Handles typing over a selection. Chromium would replace the selection itself and add inline
 * styles, which violates the content security policy.
 */
const TYPING_OVER_SELECTION = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    if (inputType !== 'insertText' || data === null) return false
    // The editor reads a new selection at this event, which the browser may send after the input.
    document.dispatchEvent(new Event('selectionchange'))
    const { state } = view
    if (state.selection.main.empty) return false
    const replacement = state.update(state.replaceSelection(data), { userEvent: 'input.type' })
    view.dispatch(insertBracket(state, data) ?? replacement)
    return true
  },
})

interface EditorOptions {
  readonly text: string
  readonly onChange: (text: string) => void
  readonly onRun: () => void
}

export class SqlEditor {
  readonly #view: EditorView
  readonly #language = new Compartment()

  constructor(host: HTMLElement, { text, onChange, onRun }: EditorOptions) {
    const run = (): boolean => (onRun(), true)
    this.#view = new EditorView({
      doc: text,
      // The editor lives in a shadow root. In a document, CodeMirror would add a style element,
      // which the content security policy forbids. In a shadow root it uses a constructed style
      // sheet.
      parent: host.attachShadow({ mode: 'open' }),
      extensions: [
        THEME,
        TYPING_OVER_SELECTION,
        lineNumbers(),
        history(),
        closeBrackets(),
        bracketMatching(),
        // Enter accepts the selected completion, so none is selected until the user picks one.
        autocompletion({ icons: false, selectOnOpen: false }),
        syntaxHighlighting(SQL_HIGHLIGHTER),
        placeholder('select * from …'),
        this.#language.of(toLanguage(new Map())),
        // Without a completion, Tab leaves the editor.
        keymap.of([
          { key: 'Mod-Enter', run },
          { key: 'Tab', run: acceptSelectedOrFirst },
        ]),
        keymap.of([...defaultKeymap, ...historyKeymap]),
        EditorView.contentAttributes.of({ 'aria-label': 'SQL', tabindex: '0' }),
        EditorView.updateListener.of(({ docChanged, state }) => {
          if (docChanged) onChange(state.doc.toString())
        }),
      ],
    })
    this.#view.focus()
  }

  /** The selected text, or the whole text if nothing is selected. */
  get script(): string {
    const { state } = this.#view
    const { from, to, empty } = state.selection.main
    return empty ? state.doc.toString() : state.sliceDoc(from, to)
  }

  /** Replaces the whole text, in a way that the user can undo. */
  replaceText(insert: string): void {
    const changes = { from: 0, to: this.#view.state.doc.length, insert }
    this.#view.dispatch({ changes, selection: { anchor: 0 } })
    this.#view.focus()
  }

  /** Sets the names to complete. `tables` has the column names of each table. */
  setSchema(tables: ReadonlyMap<string, string[]>): void {
    this.#view.dispatch({ effects: this.#language.reconfigure(toLanguage(tables)) })
  }

  destroy(): void {
    this.#view.destroy()
  }
}

function acceptSelectedOrFirst(view: EditorView): boolean {
  return acceptCompletion(view) || (moveCompletionSelection(true)(view) && acceptCompletion(view))
}

function toLanguage(tables: ReadonlyMap<string, string[]>): Extension {
  const toOption = (label: string, detail: string) => ({
    label,
    detail,
    boost: 1,
    apply: /^[a-z_]\w*$/i.test(label) ? label : quoteName(label),
  })
  // CodeMirror completes columns only after a table name and a dot. This source also offers the
  // columns of every table that the text mentions.
  const columnsOfNamedTables: CompletionSource = (context) => {
    const word = context.matchBefore(/[\w.]+/)
    if (/^\d|\./.test(word?.text ?? '') || !(word || context.explicit)) return null
    if (context.tokenBefore(['String', 'LineComment', 'BlockComment'])) return null
    const text = context.state.doc.toString().toLowerCase()
    const options = [...tables]
      .filter(([table]) => text.includes(table.toLowerCase()))
      .flatMap(([table, columns]) => columns.map((column) => toOption(column, table)))
    return { from: word?.from ?? context.pos, options, validFor: /^\w*$/ }
  }
  const schema = Object.fromEntries(
    [...tables].map(([table, columns]) => [
      table.replaceAll('.', '\\.'),
      { self: toOption(table, 'table'), children: columns.map((name) => toOption(name, table)) },
    ]),
  )
  return [
    sql({ dialect: SQLite, schema }),
    SQLite.language.data.of({ autocomplete: columnsOfNamedTables }),
  ]
}
