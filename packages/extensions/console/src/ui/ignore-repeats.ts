/**
 * Makes every button act once for a double click or a held Enter key. This applies to the whole
 * document, because the second click may land on a button or a cell that the first one has revealed.
 */
export function ignoreRepeats(): void {
  const ignore = (event: Event): void => {
    event.preventDefault()
    event.stopPropagation()
  }
  let beganOnControl = false
  const onClick = (event: MouseEvent): void => {
    const target = event.target as Element
    if (event.detail <= 1) beganOnControl = target.closest('button, a') !== null
    else if (!target.closest('[data-repeats]') && (beganOnControl || target.closest('button')))
      ignore(event)
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' || !event.repeat) return
    const target = event.composedPath()[0] as HTMLElement
    const isText = target.isContentEditable || target instanceof HTMLTextAreaElement
    if (!isText || event.ctrlKey || event.metaKey) ignore(event)
  }
  addEventListener('click', onClick, { capture: true })
  addEventListener('dblclick', onClick, { capture: true })
  addEventListener('keydown', onKeyDown, { capture: true })
}
