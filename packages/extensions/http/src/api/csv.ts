import { checkDatabaseName } from '@quorumlite/wire'
import * as v from 'valibot'
import { gone } from '../exchange/exchange.ts'
import { Count, CSV, described, endpoint } from './define-endpoint.ts'

/** The gateway parses this much of a file between two checks of its time slice. */
const STEP_BYTES = 32 * 1024
/** The parsed rows of the steps in flight, and the sample in which the header is searched. */
const PARSING_BYTES = 8 * 1024 * 1024

const Flag = v.pipe(
  v.picklist(['true', 'false']),
  v.transform((text) => text === 'true'),
)
const Names = v.pipe(
  v.string(),
  v.transform((text) => text.split(',').map((name) => name.trim())),
)

export const CSV_ENDPOINTS = [
  endpoint(
    {
      method: 'POST',
      path: '/databases/:database/csv',
      operationId: 'loadCsv',
      summary: 'Create a table from a CSV file, or append its rows to a table, in one transaction',
      needs: 'the `write` role on the database',
      query: v.object({
        table: v.string(),
        encoding: v.optional(v.string()),
        separator: v.optional(v.string()),
        headerLine: v.optional(v.pipe(v.string(), v.digits(), v.transform(Number))),
        columns: described(v.optional(Names), 'Comma-separated names, if there is no header.'),
        skipLines: v.optional(
          v.pipe(
            Names,
            v.transform((lines) => lines.map(Number)),
          ),
        ),
        skipColumns: v.optional(Names),
        decimal: v.optional(v.picklist(['point', 'comma'])),
        dateOrder: v.optional(v.picklist(['dmy', 'mdy', 'ymd'])),
        text: described(v.optional(Names), 'Comma-separated columns to store as they are written.'),
        null: v.optional(v.string()),
        apostrophes: v.optional(v.picklist(['remove', 'keep'])),
        shortRows: v.optional(Flag),
        exact: v.optional(Flag),
      }),
      body: CSV,
      result: v.object({
        table: v.string(),
        created: v.boolean(),
        rows: Count,
        columns: v.array(v.object({ name: v.string(), type: v.string() })),
        skippedLines: Count,
        emptyRows: Count,
      }),
    },
    async ({ client, authorize, param, query, file, exchange, signal }) => {
      const database = param('database')
      checkDatabaseName(database)
      await authorize({ role: 'write', database })
      const { checkCsvOptions, loadCsvFile } = await import('@quorumlite/load/csv')
      const options = { ...query, signal }
      checkCsvOptions(options)
      exchange.hold(PARSING_BYTES)
      // The file is read twice, and a slow upload must not hold the write lock.
      const chunks: Uint8Array[] = []
      let size = 0
      for await (const chunk of file.chunks()) {
        // A long field also becomes a string and a parameter. Each chunk is an object, too.
        exchange.hold(4 * chunk.length + 256)
        chunks.push(chunk)
        size += chunk.length
      }
      async function* read(): AsyncIterable<Uint8Array> {
        for (const chunk of chunks) {
          for (let at = 0; at < chunk.length; at += STEP_BYTES) {
            if (exchange.isDue) await exchange.nextQuantum()
            if (signal.aborted) throw gone()
            yield chunk.subarray(at, at + STEP_BYTES)
          }
        }
      }
      const upload = { name: 'the file', size, read }
      const result = await loadCsvFile(client.database(database), upload, options)
      return { ...result, columns: [...result.columns] }
    },
  ),
]
