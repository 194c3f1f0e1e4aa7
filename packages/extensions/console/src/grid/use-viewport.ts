// Virtual scrolling for the grid. All rows have the same height, so the visible ones follow from
// the scroll offset alone. The existing libraries keep a record for each row and need an element as
// high as all rows together, but browsers limit that height to between half a million and a million
// of our rows.

import type { RefObject } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { useCounter } from '../ui/use-resource.ts'

export const ROW_HEIGHT = 32
export const HEADER_HEIGHT = 36

/**
 * The maximum height of the scrolled element, in pixels. Firefox allows 17.9 million. If the rows
 * are higher than this, one pixel of scrolling stands for several pixels of rows.
 */
const SCROLL_HEIGHT_MAX = 8_000_000

export interface Viewport {
  /** The offset into the rows, in pixels. */
  readonly top: number
  readonly left: number
  readonly width: number
  /** The visible height in pixels, without the header. */
  readonly height: number
  /** The height for the element that gives the scroll bar its length. */
  readonly scrollHeight: number
  readonly scrollTo: (top: number, left: number) => void
}

export function useViewport(scroller: RefObject<HTMLElement | null>, rowCount: number): Viewport {
  const [, render] = useCounter()
  const state = useRef({ top: 0, left: 0, width: 0, height: 0, barTop: 0, rowsHeight: 0 }).current
  state.rowsHeight = rowCount * ROW_HEIGHT
  const topMax = (): number => Math.max(0, state.rowsHeight - state.height)
  const scale = (): number => Math.max(1, topMax() / (SCROLL_HEIGHT_MAX - state.height))

  const scrollTo = (top: number, left: number): void => {
    const element = scroller.current!
    state.top = Math.max(0, Math.min(topMax(), top))
    element.scrollTo(left, state.top / scale())
    state.barTop = element.scrollTop
    state.left = element.scrollLeft
    render()
  }

  useLayoutEffect(() => {
    const element = scroller.current!
    const measure = (): void => {
      state.width = element.clientWidth
      state.height = Math.max(0, element.clientHeight - HEADER_HEIGHT)
      state.left = element.scrollLeft
      // After `scrollTo` the bar has a rounded position, which must not replace the exact one.
      if (element.scrollTop !== state.barTop) {
        const isAtEnd = element.scrollTop > element.scrollHeight - element.clientHeight - 1
        state.top = isAtEnd ? topMax() : Math.round(element.scrollTop * scale())
      }
      state.barTop = element.scrollTop
      render()
    }
    const onWheel = (event: WheelEvent): void => {
      if (scale() === 1 || event.ctrlKey || event.shiftKey) return
      event.preventDefault()
      const unit = event.deltaMode === event.DOM_DELTA_PIXEL ? 1 : ROW_HEIGHT
      scrollTo(state.top + event.deltaY * unit, state.left + event.deltaX * unit)
    }
    const sizes = new ResizeObserver(measure)
    sizes.observe(element)
    element.addEventListener('scroll', measure)
    element.addEventListener('wheel', onWheel, { passive: false })
    return () => sizes.disconnect()
  }, [])

  // When the number of rows changes, the same offset maps to another position of the scroll bar.
  useLayoutEffect(() => scrollTo(state.top, state.left), [rowCount])

  const scrollHeight = Math.min(state.rowsHeight, SCROLL_HEIGHT_MAX) + HEADER_HEIGHT
  return { ...state, top: Math.min(state.top, topMax()), scrollHeight, scrollTo }
}
