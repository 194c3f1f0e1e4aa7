// What the processes that deliver a webhook share: one stored cursor, which has this as JSON.

import type { Database, OperationOptions } from '@quorumlite/client'
import { checkOption, type ErrorCode } from '@quorumlite/wire'
import { readStoredCursors, storeCursor } from '../capture/stored-cursors.ts'
import type { Cursor } from '../change.ts'
import { WEBHOOK_NAME_RULE } from './options.ts'

export interface WebhookState {
  /** The receiver has accepted everything up to here. `snapshot` until it has the first message of one. */
  readonly cursor: Cursor
  /** The process that has written this. Undefined if it has stopped. */
  readonly holder?: string | undefined
  /** Others take over if there is something to deliver, and the state stays the same for this long. */
  readonly leaseMs: number
  /** Makes each state differ from earlier ones. */
  readonly revision: number
  /** The id of the repeatable message after `cursor`, from before its first attempt. */
  readonly sending?: string | undefined
  readonly deliveredAtMs?: number | undefined
  readonly error?: WebhookError | undefined
}

export interface WebhookError {
  /** WEBHOOK_FAILED: it is tried again. After any other code, the delivery has ended. */
  readonly code: ErrorCode
  readonly message: string
  /** Failed attempts since the last delivery. */
  readonly attempts: number
  readonly timeMs: number
}

export interface WebhookInfo {
  readonly name: string
  /** The receiver has accepted everything up to here. */
  readonly cursor: Cursor
  /** When it has accepted its last message, in milliseconds since 1970. */
  readonly deliveredAtMs: number | undefined
  /** Undefined if the last attempt has succeeded. */
  readonly error: WebhookError | undefined
}

const PREFIX = 'webhook:'

export function storedNameOf(webhook: string): string {
  return PREFIX + webhook
}

/** The role `write` can store any text. What is no state has an empty cursor, which ends the delivery. */
export function parseState(text: string): WebhookState {
  try {
    const state = JSON.parse(text) as WebhookState
    if (typeof state.cursor === 'string' && Number.isFinite(state.leaseMs + state.revision))
      return state
  } catch {
    // It is no JSON, or null.
  }
  const error = {
    code: 'MALFORMED',
    message: 'its stored state is not valid',
    attempts: 0,
    timeMs: 0,
  } as const
  return { cursor: '', leaseMs: 0, revision: 0, error }
}

/**
 * The webhooks of a database, whether or not a process delivers them. It needs the role `read`.
 *
 * @example
 * for (const { name, error } of await listWebhooks(db)) if (error) console.error(name, error.message)
 */
export async function listWebhooks(
  db: Database,
  options: OperationOptions = {},
): Promise<WebhookInfo[]> {
  const stored = [...(await readStoredCursors(db, options))].filter(([name]) =>
    name.startsWith(PREFIX),
  )
  return stored.map(([name, text]) => {
    const { cursor, deliveredAtMs, error } = parseState(text)
    return { name: name.slice(PREFIX.length), cursor, deliveredAtMs, error }
  })
}

/**
 * Forgets how far a webhook has got, so that `deliverWebhook` begins anew. Deliveries that run end
 * with CURSOR_DIVERGED. Resolves with false if there is no such webhook. It needs the role `write`.
 *
 * @example
 * await removeWebhook(db, 'search')
 */
export async function removeWebhook(
  db: Database,
  name: string,
  options: OperationOptions = {},
): Promise<boolean> {
  checkOption('name', name, WEBHOOK_NAME_RULE)
  for (;;) {
    const expected = (await readStoredCursors(db, options)).get(storedNameOf(name))
    if (expected === undefined) return false
    if (await storeCursor(db, storedNameOf(name), { expected, value: undefined }, options))
      return true
  }
}
