// Routing between the pages of the console. The route is in the fragment of the URL, so that the
// gateway has to serve only one document.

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
