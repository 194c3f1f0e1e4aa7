// Closes a session while one of its writes is in flight. The write's entry is rejected when it is applied, and so are the speculative
// commits on top of it.

import type { InlineNode } from '@quorumlite/node'
import { encodeWrite, NO_PARAMETERS } from '@quorumlite/wire'
import { LEDGER } from '../workload/schema.ts'

const WRITE = {
  kind: 'execute',
  writes: encodeWrite({
    database: LEDGER,
    statements: [{ sql: 'replace into noise values (1, random())', parameters: NO_PARAMETERS }],
    foreignKeysOff: false,
  }),
} as const

/** `node` has to lead. `onOpen` is called when the session is open; it returns the delay in milliseconds after which it closes. */
export function closeSessionDuringWrite(
  { server: { replica } }: InlineNode,
  setTimer: (delayMs: number, run: () => void) => void,
  onOpen: () => number,
): void {
  const { writes } = replica
  const writeAndClose = (session: number): void => {
    if (!writes.isOpen) return
    const key = { session, sequenceNumber: 1, lowWatermark: 0 }
    writes.submit(key, WRITE, () => undefined)
    writes.proposeInternal({ kind: 'closeSession', value: { session } }).catch(() => undefined)
  }
  writes
    .proposeInternal({
      kind: 'openSession',
      value: { ttlMs: 10_000, peer: 'client', replacesUnused: false },
    })
    .then(
      (session) => setTimer(onOpen(), () => writeAndClose(session)),
      () => undefined,
    )
}
