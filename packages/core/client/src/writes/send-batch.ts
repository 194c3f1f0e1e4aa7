import {
  checkBatchBytes,
  encodeBatch,
  type EncodedWrites,
  encodeWrite,
  type ExecuteBatch,
  INLINE_PARAMETERS_BYTES_MAX,
} from '@quorumlite/wire'
import { INLINE_BATCH_BYTES } from '../limits.ts'
import { LEFT_OFF } from '../sql-text/handle-settings.ts'
import type { SettingChange } from '../sql-text/parse-sql.ts'
import type { SendWrite } from './exactly-once-requests.ts'
import { toRereadable, withUpload } from './chunked-upload.ts'

/** An internal option of a migration's batch: its encoded `MigrationLabels`, which `activity` shows. */
export const MIGRATION_LABELS: unique symbol = Symbol.for('quorumlite.migrationLabels')

/**
 * Encodes a batch with the changed settings of its handle. Returns a function that sends it.
 *
 * @param remembersSettings whether the handle keeps the settings that the batch ends with
 * @param checkBytes throws if parameters of this size are too large
 * @throws QuorumliteError INVALID_ARGUMENT if the batch is too large
 */
export function toSendBatch(
  batch: ExecuteBatch,
  settings: readonly SettingChange[],
  remembersSettings: boolean,
  checkBytes: (bytes: number) => void,
): SendWrite {
  const complete = withSettings(batch, settings, remembersSettings)
  let bytes = 0
  for (const { parameters } of batch.statements) bytes += parameters.cells.length
  if (bytes <= INLINE_PARAMETERS_BYTES_MAX) return toSend(encodeWrite(complete))
  // Encoding copies the parameters again, so it waits until the leader and its limit are known.
  let send: SendWrite | undefined
  return (...attempt) => {
    checkBytes(bytes)
    send ??= toSend(encodeWrite(complete))
    return send(...attempt)
  }
}

function withSettings(
  batch: ExecuteBatch,
  settings: readonly SettingChange[],
  remembersSettings: boolean,
): ExecuteBatch {
  if (settings.length === 0 && !remembersSettings) return batch
  // `foreign_keys` is the only setting that is on by default, so a setting that was changed to off
  // must be that one.
  const foreignKeysOff = batch.foreignKeysOff || settings.some(({ on }) => !on)
  const names = settings.filter(({ on }) => on).map(({ name }) => name)
  const settingsOn = names.filter((name) => name !== LEFT_OFF.name)
  const statements = batch.statements.map((each, i) =>
    i === 0 && names.includes(LEFT_OFF.name) ? { ...each, refusesActions: true } : each,
  )
  return { ...batch, statements, foreignKeysOff, settingsOn, remembersSettings }
}

function toSend(write: EncodedWrites): SendWrite {
  if (write.statements.length > INLINE_BATCH_BYTES) return toSendUploaded(write)
  const operation = { kind: 'execute', value: write } as const
  return (connection, number, until, onSent) => {
    const value = { request: number.keyToSend(connection, write), operation }
    return connection.requestOutcome({ kind: 'write', value }, until, onSent)
  }
}

/**
 * Uploads the batch in chunks first, so that other requests on the connection do not wait for all
 * of it.
 */
function toSendUploaded(write: EncodedWrites): SendWrite {
  // The statements follow the other fields, so they need not be copied into the batch.
  const head = encodeBatch({ ...write, statements: new Uint8Array(0) })
  checkBatchBytes(head.length + write.statements.length)
  const source = toRereadable(async function* () {
    yield head
    yield write.statements
  })
  return (connection, number, until, onSent) =>
    withUpload({ connection, purpose: 'writes', source, deadline: until }, (upload) => {
      const operation = { kind: 'executeUploaded' as const, value: { upload } }
      const request = number.keyToSend(connection)
      const body = { kind: 'write' as const, value: { request, operation } }
      return connection.requestOutcome(body, until, onSent)
    })
}
