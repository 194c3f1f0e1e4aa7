// Modal dialogs and short messages. `Overlays` shows them, wherever they were opened.

import { CircleCheck } from 'lucide'
import type { VNode } from 'preact'
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { Button, type Children, Field, Icon } from './controls.tsx'
import { ErrorNotice } from './states.tsx'
import { useCounter } from './use-resource.ts'

const TOAST_MS = 5_000

const shown: { dialog?: VNode | undefined; opened: number; toast?: string | undefined } = {
  opened: 0,
}
let toastTimer: number | undefined
let render = (): void => undefined

/** Replaces the open dialog, or closes it. */
export function showDialog(dialog: VNode | undefined): void {
  shown.dialog = dialog
  shown.opened++
  render()
}

/** Returns a function that shows an error in a dialog. */
export function showError(title: string): (error: Error) => void {
  return (error) => showDialog(<Dialog title={title} children={<ErrorNotice error={error} />} />)
}

export function toast(text: string | undefined): void {
  shown.toast = text
  clearTimeout(toastTimer)
  if (text) toastTimer = setTimeout(() => toast(undefined), TOAST_MS)
  render()
}

export function Overlays() {
  render = useCounter()[1]
  // A browser returns the focus to the button that has opened a dialog, but that button may be gone.
  useEffect(() => {
    if (shown.dialog || shown.opened === 0 || document.activeElement !== document.body) return
    const find = (selector: string) => document.querySelector<HTMLElement>(selector)
    ;(find('[role=grid]') ?? find('main'))?.focus({ preventScroll: true })
  }, [shown.opened])
  return (
    <>
      <div key={shown.opened}>{shown.dialog}</div>
      <div class="toasts" role="status">
        {shown.toast && (
          <div class="toast">
            <Icon of={CircleCheck} />
            {shown.toast}
          </div>
        )}
      </div>
    </>
  )
}

export type Fields = (name: string) => string

interface DialogProps extends Children {
  readonly title: string
  /** The text of the button that submits. Without it, the dialog can only be closed. */
  readonly action?: string | undefined
  readonly danger?: boolean
  readonly wide?: boolean
  /** Whether the dialog cannot be submitted yet. */
  readonly isWaiting?: boolean
  /** A name that the user has to type before the dialog can be submitted. */
  readonly confirmation?: string | undefined
  /** The dialog closes when this resolves, and shows the error if it rejects. */
  readonly onSubmit?: (field: Fields, onProgress: (share: number) => void) => unknown
}

export function Dialog(props: DialogProps) {
  const { title, action, danger, wide, isWaiting, confirmation, onSubmit, children } = props
  const element = useRef<HTMLDialogElement>(null)
  const titleId = useId()
  const [typed, setTyped] = useState('')
  const [work, setWork] = useState<{ progress?: number }>()
  // State changes only at the next render, which a second submission can precede.
  const isSubmitted = useRef(false)
  const [error, setError] = useState<Error>()
  useLayoutEffect(() => element.current!.showModal(), [])

  const submit = async (event: Event): Promise<void> => {
    event.preventDefault()
    if (isSubmitted.current) return
    isSubmitted.current = true
    const data = new FormData(event.currentTarget as HTMLFormElement)
    const field: Fields = (name) => (data.get(name) as string | null) ?? ''
    setError(undefined)
    setWork({})
    try {
      await onSubmit?.(field, (progress) => setWork({ progress }))
      element.current?.close()
    } catch (cause) {
      isSubmitted.current = false
      // A browser lets the user close a dialog even while it is busy. The error is then shown in a
      // new dialog, so that it is not lost.
      if (element.current?.open) setError(cause as Error)
      else showError(title)(cause as Error)
    }
    setWork(undefined)
  }

  const { opened } = shown
  return (
    <dialog
      ref={element}
      class={wide ? 'wide' : ''}
      aria-labelledby={titleId}
      onCancel={(event) => work && event.preventDefault()}
      onClose={() => shown.opened === opened && showDialog(undefined)}
    >
      <form onSubmit={submit}>
        <h2 id={titleId}>{title}</h2>
        {children}
        {confirmation !== undefined && (
          <Field label={`Type “${confirmation}” to confirm`}>
            <input
              autocomplete="off"
              spellcheck={false}
              onInput={({ currentTarget }) => setTyped(currentTarget.value)}
            />
          </Field>
        )}
        {error && <ErrorNotice error={error} />}
        <footer>
          {work && <Progress share={work.progress} />}
          <Button disabled={!!work} onClick={() => element.current!.close()}>
            {!action ? 'Close' : action.startsWith('Cancel') ? 'Keep running' : 'Cancel'}
          </Button>
          {action && (
            <Button
              type="submit"
              look={danger ? 'danger' : 'primary'}
              disabled={isWaiting || (confirmation !== undefined && typed !== confirmation)}
            >
              {action}
            </Button>
          )}
        </footer>
      </form>
    </dialog>
  )
}

function Progress({ share = 1 }: { share: number | undefined }) {
  return (
    <span class="working" role="status">
      <span class="spinner" />
      {share < 1 ? `${Math.floor(share * 100)}%` : 'Working…'}
    </span>
  )
}
