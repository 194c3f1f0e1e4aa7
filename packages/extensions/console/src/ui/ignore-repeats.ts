/**
 * Makes every button act once for a double click or a held Enter key. This applies to the whole
 * document, because the second click may land on a button that the first one has revealed.
 */
export function ignoreRepeats(): void {
  const ignore = (event: Event): void => {
    event.preventDefault()
    event.stopPropagation()
  }
  const onClick = (event: MouseEvent): void => {
    const isButton = (event.target as Element).closest('button:not([data-repeats])')
    if (event.detail > 1 && isButton) ignore(event)
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' || !event.repeat) return
    const target = event.composedPath()[0] as HTMLElement
    const isText = target.isContentEditable || target instanceof HTMLTextAreaElement
    if (!isText || event.ctrlKey || event.metaKey) ignore(event)
  }
  addEventListener('click', onClick, { capture: true })
  addEventListener('keydown', onKeyDown, { capture: true })
}
