import type { Client, OperationOptions } from '@quorumlite/client'
import { PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import * as v from 'valibot'
import { Count, described, Done, endpoint, FILE } from './define-endpoint.ts'

export const DatabaseList = v.object({
  databases: v.array(
    v.object({
      name: v.string(),
      bytes: Count,
      bytesMax: described(Count, 'Its size limit, or that of the cluster.'),
      commits: Count,
      cluster: described(v.optional(v.string()), 'In a fleet: the cluster that has it.'),
    }),
  ),
})

export const DATABASE_ENDPOINTS = [
  endpoint(
    {
      method: 'GET',
      path: '/databases',
      operationId: 'listDatabases',
      summary: 'The databases that the token may read, by name',
      needs: 'any token',
      result: DatabaseList,
    },
    async ({ client, signal }) => {
      const all = await client.databases({ signal })
      const databases = all.map(({ name, pageCount, pagesMax, sequence, cluster }) => ({
        name,
        bytes: pageCount * PAGE_BYTES,
        bytesMax: pagesMax * PAGE_BYTES,
        commits: sequence,
        cluster,
      }))
      return { databases: databases.sort((a, b) => (a.name < b.name ? -1 : 1)) }
    },
  ),
  endpoint(
    {
      method: 'POST',
      path: '/databases',
      operationId: 'createDatabase',
      summary: 'Creates an empty database, or a copy of another',
      needs: '`admin` for all databases',
      body: v.strictObject({ name: v.string(), copyOf: v.optional(v.string()) }),
      result: Done,
    },
    async ({ client, body: { name, copyOf }, timeLimit }) => {
      if (copyOf === undefined) await client.createDatabase(name, timeLimit)
      else await client.copyDatabase(copyOf, name, timeLimit)
      return {}
    },
  ),
  endpoint(
    {
      method: 'DELETE',
      path: '/databases/:database',
      operationId: 'dropDatabase',
      summary: 'Drops a database, with its grants',
      needs: '`admin` for the database',
      result: Done,
    },
    async ({ client, param, timeLimit }) => {
      await client.dropDatabase(param('database'), timeLimit)
      return {}
    },
  ),
  endpoint(
    {
      method: 'GET',
      path: '/databases/:database/file',
      operationId: 'exportDatabase',
      summary: 'A snapshot as an SQLite file. It is complete if it has its Content-Length',
      needs: '`admin` for the database',
      result: FILE,
    },
    async ({ client, param, signal, exchange, toBodyStream }) => {
      const database = client.database(param('database'))
      const file = database.export({ signal })
      exchange.onEnd(() => void file.close())
      const { bytesTotal } = await file.head()
      const headers = {
        'content-type': FILE,
        'content-length': String(bytesTotal),
        'content-disposition': `attachment; filename="${database.name}.db"`,
        'cache-control': 'no-store',
      }
      return new Response(toBodyStream(file[Symbol.asyncIterator]()), { headers })
    },
  ),
  endpoint(
    {
      method: 'PUT',
      path: '/databases/:database/file',
      operationId: 'importDatabase',
      summary: 'Fills a database from an SQLite file with pages of 4096 bytes, not in WAL mode',
      needs: '`admin` for the database; to create it, for all databases',
      query: v.object({
        replace: described(
          v.optional(v.picklist(['true', 'false'])),
          'A database that has tables is replaced only with true.',
        ),
      }),
      body: FILE,
      result: Done,
    },
    async ({ client, param, query, file, signal }) => {
      const name = param('database')
      if (query.replace !== 'true') await refuseIfFilled(client, name, { signal })
      await client.importDatabase(name, file.toUpload(file.chunks()), { signal })
      return {}
    },
  ),
]

async function refuseIfFilled(client: Client, name: string, options: OperationOptions) {
  const objects = await client
    .database(name)
    .query(
      "select 1 from sqlite_schema where name not glob 'sqlite_quorumlite_*' limit 1",
      [],
      options,
    )
    .catch((error: unknown) => {
      if (error instanceof QuorumliteError && error.code === 'DATABASE_NOT_FOUND') return []
      throw error
    })
  if (objects.length === 0) return
  throw new QuorumliteError('DATABASE_EXISTS', `database '${name}' has tables`, {
    hint: 'Choose another name, or ask to replace its content.',
  })
}
