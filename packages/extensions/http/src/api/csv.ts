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
/** A JSON array can hold names with commas. */
function toList(text: string, otherwise: string[]): string[] {
  try {
    return v.parse(v.array(v.union([v.string(), v.number()])), JSON.parse(text)).map(String)
  } catch {
    return otherwise
  }
}
const Names = described(
  v.pipe(
    v.string(),
    v.transform((text) =>
      toList(
        text,
        text.split(',').map((name) => name.trim()),
      ),
    ),
  ),
  'A comma-separated list, or a JSON array.',
)
const Lines = v.pipe(
  Names,
  v.transform((lines) => lines.map(Number)),
)
const Question = v.object({
  line: Count,
  problem: v.string(),
  answers: v.array(v.object({ options: v.object({}), effect: v.string() })),
})

type Writable<T> = { -readonly [Name in keyof T]: Writable<T[Name]> }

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
        quotes: v.optional(v.picklist(['double', 'none'])),
        columns: v.optional(Names),
        skipLines: v.optional(Lines),
        keepLines: v.optional(Lines),
        skipColumns: v.optional(Names),
        decimal: v.optional(v.picklist(['point', 'comma'])),
        dateOrder: v.optional(v.picklist(['dmy', 'mdy', 'ymd'])),
        text: v.optional(Names),
        types: described(
          v.optional(v.pipe(v.string(), v.parseJson(), v.record(v.string(), v.string()))),
          'A JSON object with the types of columns, such as `{"total":"decimal(12,2)"}`.',
        ),
        null: described(
          v.optional(
            v.pipe(
              v.string(),
              v.transform((text) => toList(text, [text])),
            ),
          ),
          'A text that stands for NULL, or a JSON array of such texts.',
        ),
        apostrophes: v.optional(v.picklist(['remove', 'keep'])),
        shortRows: v.optional(Flag),
        exact: v.optional(Flag),
        mustCreate: described(v.optional(Flag), 'Refuse the file if the table exists.'),
        dryRun: described(v.optional(Flag), 'Load nothing, and return samples and open questions.'),
      }),
      body: CSV,
      result: v.object({
        table: v.string(),
        created: v.boolean(),
        rows: Count,
        columns: v.array(
          v.object({
            name: v.string(),
            type: v.string(),
            samples: v.optional(v.array(v.object({ text: v.string(), stored: v.string() }))),
          }),
        ),
        skippedLines: Count,
        emptyRows: Count,
        questions: v.optional(v.array(Question)),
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
      // The file is read more than once, and a slow upload must not hold the write lock.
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
      return result as Writable<typeof result>
    },
  ),
]
