import {
  BATCH_STATEMENTS_MAX,
  QuorumliteError,
  type Statement,
  UPLOADED_BATCH_BYTES_MAX,
  limitExceeded,
} from '@quorumlite/wire'
import type { ExecuteManyOptions } from '../api/options.ts'
import type { ExecuteManyResult, ExecuteResult } from '../api/result.ts'
import type { RowSource } from '../api/sql-template.ts'
import { WriteError } from '../api/write-error.ts'
import { encodeStatement } from '../encoding/encode-statement.ts'
import { type RowChunk, rowChunks, rowError } from '../encoding/row-chunks.ts'
import { BULK_CHUNK_ROWS } from '../limits.ts'

/**
 * Implements `Database.executeMany`. Each commit is an ordinary batch with one statement for each
 * chunk. It therefore runs exactly once through a failover, and a slow source of rows blocks no
 * other writer.
 */
export async function executeMany(
  text: string,
  rows: RowSource,
  options: ExecuteManyOptions,
  checkBytes: (bytes: number) => void,
  executeBatch: (statements: Statement[]) => Promise<ExecuteResult[]>,
): Promise<ExecuteManyResult> {
  const { sql } = encodeStatement({ sql: text })
  let total: ExecuteManyResult = { rowCount: 0, changes: 0, position: undefined }
  for await (const chunks of commitsOf(sql, rows, options, checkBytes)) {
    const statements = chunks.map(({ parameters }) => ({ sql, parameters }))
    const results = await executeBatch(statements).catch((error: unknown) => {
      throw locate(error, chunks)
    })
    total = {
      rowCount: chunks.at(-1)!.end,
      changes: results.reduce((sum, { changes }) => sum + changes, total.changes),
      position: results[0]!.position,
    }
    options.onCommit?.(total.rowCount)
  }
  return total
}

/** Groups the rows into commits, and yields the chunks of each commit. */
async function* commitsOf(
  sql: string,
  rows: RowSource,
  { commit = 'all', chunkRows = BULK_CHUNK_ROWS, signal }: ExecuteManyOptions,
  checkBytes: (bytes: number) => void,
): AsyncGenerator<RowChunk[]> {
  const all: RowChunk[] = []
  let bytes = 0
  // A commit above the fixed limit has an error of its own.
  const checkChunk = (more: number): void =>
    checkBytes(Math.min(bytes + more, UPLOADED_BATCH_BYTES_MAX))
  for await (const chunk of rowChunks(sql, rows, chunkRows, checkChunk)) {
    if (signal?.aborted) {
      const message = 'executeMany was aborted before its next commit'
      throw new WriteError('ABORTED', 'not-executed', message, { cause: signal.reason })
    }
    if (commit === 'chunk') {
      yield [chunk]
      continue
    }
    all.push(chunk)
    bytes += chunk.parameters.cells.length
    if (bytes > UPLOADED_BATCH_BYTES_MAX || all.length > BATCH_STATEMENTS_MAX) throw tooLarge()
  }
  if (all.length > 0) yield all
}

/**
 * Converts the row index in an error to an index in the caller's source. The leader counts rows
 * from the start of their chunk.
 */
function locate(error: unknown, chunks: readonly RowChunk[]): unknown {
  if (!(error instanceof QuorumliteError)) return error
  const { statementIndex = 0, rowIndex } = error.details
  const chunk = chunks[statementIndex]
  return chunk && rowIndex !== undefined ? rowError(error, chunk.start + rowIndex) : error
}

function tooLarge(): QuorumliteError {
  return limitExceeded(
    'TRANSACTION_TOO_LARGE',
    'batchBytesMax',
    `the rows passed to executeMany exceed ${UPLOADED_BATCH_BYTES_MAX} bytes or ${BATCH_STATEMENTS_MAX} chunks`,
    { hint: "Nothing was written. Use `commit: 'chunk'`, which supports any number of rows." },
  )
}
