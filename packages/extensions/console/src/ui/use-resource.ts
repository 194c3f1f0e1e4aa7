import { useEffect, useMemo, useReducer } from 'preact/hooks'

export interface Resource<T> {
  /** The last result. It stays during a reload, and also if the reload fails. */
  readonly data: T | undefined
  readonly error: Error | undefined
  readonly reload: () => void
}

/**
 * Calls `load` and returns its result as a resource. It is loaded again whenever `inputs` change.
 *
 * @param everyMs the pause between automatic reloads, which happen only while the page is visible
 */
export function useResource<T>(
  load: (signal: AbortSignal) => Promise<T>,
  inputs: readonly unknown[],
  everyMs?: number,
): Resource<T> {
  const state = useMemo<{ data?: T; error?: Error | undefined }>(() => ({}), inputs)
  const [round, reload] = useCounter()
  const [, render] = useCounter()
  useEffect(() => {
    const abort = new AbortController()
    let timer: number | undefined
    const repeat = (): void => {
      if (everyMs === undefined) return
      timer = setTimeout(() => (document.hidden ? repeat() : void run()), everyMs)
    }
    const run = async (): Promise<void> => {
      const outcome = await load(abort.signal).then(
        (data) => ({ data, error: undefined }),
        (error: Error) => ({ error }),
      )
      if (abort.signal.aborted) return
      Object.assign(state, outcome)
      render()
      repeat()
    }
    void run()
    return () => {
      abort.abort()
      clearTimeout(timer)
    }
  }, [state, round, everyMs])
  return { data: state.data, error: state.error, reload }
}

/** Returns a counter, and a function that increments it and thereby renders the component again. */
export function useCounter(): [number, () => void] {
  return useReducer<number, void>((count) => count + 1, 0)
}
