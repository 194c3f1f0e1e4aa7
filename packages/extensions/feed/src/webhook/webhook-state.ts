// The state that the processes which deliver a webhook share. It is kept in the database as JSON,
// in the place of a stored cursor.

import { createHash } from 'node:crypto'
import type { Database, OperationOptions } from '@quorumlite/client'
import { CHANGE, REPORT } from '@quorumlite/client/internal'
import { checkOption, currentCode, type ErrorCode, QuorumliteError } from '@quorumlite/wire'
import { readStoredCursors, storeCursor } from '../capture/stored-cursors.ts'
import type { Cursor } from '../change-types.ts'
import { WEBHOOK_NAME_RULE } from './options.ts'

export interface WebhookState {
  /**
   * The receiver has accepted everything up to this cursor. It is `snapshot` until the first
   * message of a snapshot is accepted.
   */
  readonly cursor: Cursor
  /**
   * The id of the process that wrote this state, and holds the lease. Undefined if that process has
   * stopped.
   */
  readonly holder?: string | undefined
  /**
   * Another process sends if there is something to deliver, and the state stays the same for
   * this long.
   */
  readonly leaseMs: number
  /**
   * A counter that makes each state differ from earlier ones, so that other processes see every
   * write.
   */
  readonly revision: number
  /**
   * The id of the repeatable message after `cursor`. It is stored before the first attempt, so that
   * a successor sends the same message.
   */
  readonly sending?: string | undefined
  readonly deliveredAtMs?: number | undefined
  readonly error?: WebhookError | undefined
  /** The hash of the URL to which a WEBHOOK_GONE `error` applies. The URL may be a secret. */
  readonly goneUrlHash?: string | undefined
}

export interface WebhookError {
  /**
   * DELIVERY_DELAYED means that the message will be retried. Any other code means that delivery has
   * stopped.
   */
  readonly code: ErrorCode
  readonly message: string
  /** The number of failed attempts since the last successful delivery. */
  readonly attempts: number
  readonly timeMs: number
}

export interface WebhookInfo {
  readonly name: string
  /** The receiver has accepted everything up to this cursor. */
  readonly cursor: Cursor
  /** When the receiver last accepted a message, in milliseconds since the Unix epoch. */
  readonly deliveredAtMs: number | undefined
  /** The error from the last attempt, or undefined if it succeeded. */
  readonly error: WebhookError | undefined
}

const PREFIX = 'webhook:'

export function storedNameOf(webhook: string): string {
  return PREFIX + webhook
}

/** Returns the fields of a state which record that this URL wants no more requests. */
export function goneFields(url: string, message: string, timeMs: number): Partial<WebhookState> {
  const error = { code: 'WEBHOOK_GONE', message, attempts: 1, timeMs } as const
  return { error, goneUrlHash: hashOf(url), holder: undefined }
}

/** @throws QuorumliteError WEBHOOK_GONE if this URL wants no more requests */
export function throwIfGone({ error, goneUrlHash }: WebhookState, url: string): void {
  if (error?.code === 'WEBHOOK_GONE' && goneUrlHash === hashOf(url))
    throw new QuorumliteError(error.code, error.message)
}

function hashOf(url: string): string {
  return createHash('sha256').update(url).digest('hex')
}

/**
 * Parses a stored state. Any client with the role `write` can store any text, so an invalid one
 * yields a state with an empty cursor, which ends the delivery.
 */
export function parseState(text: string): WebhookState {
  try {
    // State saved by an older release may contain an error code that has since been renamed.
    const state = JSON.parse(text, (key, value: string) =>
      key === 'code' ? currentCode(value) : value,
    ) as WebhookState
    if (typeof state.cursor === 'string' && Number.isFinite(state.leaseMs + state.revision))
      return state
  } catch {
    // The text is not JSON, or is `null`.
  }
  const error = {
    code: 'MALFORMED',
    message: 'the stored webhook state is invalid',
    attempts: 0,
    timeMs: 0,
  } as const
  return { cursor: '', leaseMs: 0, revision: 0, error }
}

/**
 * Lists a database's webhooks, including any that no process is currently delivering. Requires the
 * `read` role.
 *
 * @throws QuorumliteError any query error, such as DATABASE_NOT_FOUND, PERMISSION_DENIED or TIMEOUT
 * @example
 * for (const { name, error } of await listWebhooks(db)) {
 *   if (error) console.error(name, error.message)
 * }
 */
export async function listWebhooks(
  db: Database,
  options?: OperationOptions,
): Promise<WebhookInfo[]> {
  const call = REPORT.pick('listWebhooks()', options)
  const stored = [...(await readStoredCursors(db, call))].filter(([name]) =>
    name.startsWith(PREFIX),
  )
  return stored.map(([name, text]) => {
    const { cursor, deliveredAtMs, error } = parseState(text)
    return { name: name.slice(PREFIX.length), cursor, deliveredAtMs, error }
  })
}

/**
 * Deletes a webhook's stored progress, so that `deliverWebhook` starts over. Any running deliveries
 * for the webhook fail with CURSOR_INVALID. Resolves with false if the webhook does not exist.
 * Requires the `write` role.
 *
 * @throws OptionError if the name is invalid
 * @throws QuorumliteError any query or write error, such as PERMISSION_DENIED
 * @example
 * await removeWebhook(db, 'search')
 */
export async function removeWebhook(
  db: Database,
  name: string,
  options?: OperationOptions,
): Promise<boolean> {
  const call = CHANGE.pick('removeWebhook()', options)
  checkOption('name', name, WEBHOOK_NAME_RULE)
  for (;;) {
    const expected = (await readStoredCursors(db, call)).get(storedNameOf(name))
    if (expected === undefined) return false
    if (await storeCursor(db, storedNameOf(name), { expected, value: undefined }, call)) return true
  }
}
