import { OptionError, PAGE_BYTES, QuorumliteError, type ClientResponseBody } from '@quorumlite/wire'
import type { ImportSource } from '../api/client.ts'
import type { ImportOptions, ImportProgress } from '../api/options.ts'
import { readOutcome, type RecordedOutcome } from '../connections/node-connection.ts'
import { IMPORT_UPLOADS_MAX } from '../limits.ts'
import type { SendWrite } from './exactly-once-requests.ts'
import { toRereadable, withUpload } from './chunked-upload.ts'

/**
 * Returns a function that uploads a file and imports it. The deadline of the import restarts
 * whenever it makes progress.
 */
export function toSendImport(
  database: string,
  content: ImportSource,
  options: ImportOptions,
): SendWrite {
  const { create = true, replace, ifEmpty = !replace, onProgress } = options
  if (replace === ifEmpty) throw new OptionError('replace', `contradicts ifEmpty: ${ifEmpty}`)
  const source = toRereadable(content)
  let uploads = 0
  return (connection, number, deadline, onSent) => {
    let isCounted = false
    const advance = (progress: ImportProgress): void => {
      if (!isCounted) uploads++
      isCounted = true
      if (uploads <= IMPORT_UPLOADS_MAX) deadline.renew()
      try {
        onProgress?.(progress)
      } catch (cause) {
        // Ending the deadline aborts the import as a signal would, so the caller's error states
        // whether it was executed.
        deadline.end(
          new QuorumliteError('ABORTED', 'the onProgress callback threw an error', { cause }),
        )
      }
    }
    const read = (answer: ClientResponseBody): RecordedOutcome | undefined => {
      if (answer.kind !== 'importProgress') return readOutcome(answer)
      const { isReplicating, pagesDone, pagesTotal } = answer.value
      const phase = isReplicating ? 'replicating' : 'checking'
      advance({ phase, bytes: pagesDone * PAGE_BYTES, bytesTotal: pagesTotal * PAGE_BYTES })
      return undefined
    }
    const onStored = (bytes: number): void =>
      advance({ phase: 'uploading', bytes, bytesTotal: source.size })
    const file = { database, onStored }
    return withUpload({ connection, purpose: 'writes', source, deadline, file }, (upload) => {
      const operation = { kind: 'import' as const, value: { database, upload, create, ifEmpty } }
      const request = number.keyToSend(connection)
      const body = { kind: 'write' as const, value: { request, operation } }
      return connection.requestStream(body, deadline, read, { onSent })
    })
  }
}
