// The address of a page is in the fragment, so that the gateway serves one document.

import { useEffect } from 'preact/hooks'
import { useCounter } from './ui/use-resource.ts'

export function linkTo(...segments: string[]): string {
  return `#/${segments.map(encodeURIComponent).join('/')}`
}

export function useRoute(): string[] {
  const [, render] = useCounter()
  useEffect(() => {
    addEventListener('hashchange', render)
    return () => removeEventListener('hashchange', render)
  }, [])
  try {
    return location.hash.split('/').slice(1).map(decodeURIComponent)
  } catch {
    return []
  }
}
