import { useLayoutEffect, useRef, useState } from 'preact/hooks'

interface CellEditorProps {
  readonly label: string
  readonly text: string
  /** The character with which the user has begun to replace `text`. */
  readonly typed?: string | undefined
  readonly onDone: (text?: string) => void
}

/**
 * The input for editing a cell in place. It calls `onDone` when it loses the focus. The text is
 * undefined after Escape, or if nothing was typed.
 */
export function CellEditor(props: CellEditorProps) {
  // The first props stay in effect, because a refresh may move another row under the editor.
  const [{ label, text, onDone }] = useState(props)
  const input = useRef<HTMLInputElement>(null)
  const typed = useRef(props.typed)
  useLayoutEffect(() => {
    input.current!.focus({ preventScroll: true })
    if (typed.current === undefined) input.current!.select()
    else input.current!.value = typed.current
  }, [])
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.isComposing || !['Enter', 'Escape', 'Tab'].includes(event.key)) return
    event.preventDefault()
    if (event.key === 'Escape') typed.current = undefined
    input.current!.closest<HTMLElement>('[role=grid]')!.focus()
  }
  return (
    <input
      ref={input}
      aria-label={label}
      defaultValue={text}
      spellcheck={false}
      onInput={({ currentTarget }) => (typed.current = currentTarget.value)}
      onKeyDown={onKeyDown}
      onBlur={() => onDone(typed.current)}
    />
  )
}
