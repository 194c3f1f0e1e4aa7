// Notices, errors, and the empty and loading states, which a page shows instead of its content or
// above it.

import { CircleAlert, type IconNode, Info, TriangleAlert } from 'lucide'
import type { ComponentChildren } from 'preact'
import { GatewayError } from '../api/gateway-error.ts'
import { Button, type Children, Icon } from './controls.tsx'
import type { Resource } from './use-resource.ts'

const NOTICE_ICONS = { neutral: Info, warning: TriangleAlert, danger: CircleAlert }

interface NoticeProps extends Children {
  readonly tone: keyof typeof NOTICE_ICONS
  readonly action?: ComponentChildren
}

export function Notice({ tone, action, children }: NoticeProps) {
  return (
    <div class={`notice ${tone}`} role={tone === 'danger' ? 'alert' : 'status'}>
      <Icon of={NOTICE_ICONS[tone]} />
      <div>{children}</div>
      {action}
    </div>
  )
}

export function ErrorNotice({ error, retry }: { error: Error; retry?: () => void }) {
  return (
    <Notice tone="danger" action={retry && <Button onClick={retry}>Try again</Button>}>
      <strong class="sentence">{error.message}</strong>
      {error instanceof GatewayError && error.hint && <p>{error.hint}</p>}
    </Notice>
  )
}

export function Empty({ icon, title, children }: Children & { icon: IconNode; title: string }) {
  return (
    <div class="empty">
      <span class="empty-icon">
        <Icon of={icon} size={20} />
      </span>
      <strong>{title}</strong>
      {children && <p>{children}</p>}
    </div>
  )
}

export function Loading() {
  return (
    <div class="loading" role="status" aria-label="Loading">
      <span />
      <span />
      <span />
    </div>
  )
}

/**
 * Renders a resource once it is loaded. If a later reload fails, the old content stays visible
 * below the error.
 */
export function Loaded<T>(props: { from: Resource<T>; children: (data: T) => ComponentChildren }) {
  const { data, error, reload } = props.from
  return (
    <>
      {error && <ErrorNotice error={error} retry={reload} />}
      {error && data !== undefined && <p class="note">The information below is out of date.</p>}
      {data === undefined ? !error && <Loading /> : props.children(data)}
    </>
  )
}
