import { Badge } from './controls.tsx'
import { formatTime } from './format.ts'
import type { LiveState } from './use-live-query.ts'

export function LiveBadge({ of: { result, error, isConnected } }: { of: LiveState }) {
  const time = result && formatTime(result.timeMs).split(' ')[1]
  return (
    <Badge tone={error ? 'danger' : isConnected ? 'good' : 'warning'} dot>
      {error ? 'Not live' : isConnected ? `Live, updated ${time}` : 'Connecting…'}
    </Badge>
  )
}
