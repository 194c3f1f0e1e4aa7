import type { Client, OperationOptions } from '@quorumlite/client'
import { describePrincipals } from '@quorumlite/cluster'
import { ACCESS_ROLES, PAGE_BYTES, QuorumliteError, TABLE_ROLES } from '@quorumlite/wire'
import * as v from 'valibot'
import { anyStatus } from '../any-status.ts'
import { Count, described, Done, endpoint, FILE } from './define-endpoint.ts'

export const DatabaseList = v.object({
  databases: v.array(
    v.object({
      name: v.string(),
      bytes: Count,
      bytesMax: described(
        Count,
        "The database's size limit, or the cluster's limit if the database has none.",
      ),
      commits: Count,
      cluster: described(
        v.optional(v.string()),
        'In a fleet, the cluster that hosts the database.',
      ),
    }),
  ),
})

export const OwnGrants = v.object({
  role: described(
    v.nullable(v.picklist(ACCESS_ROLES)),
    'The role that was granted on this database by its name.',
  ),
  revocations: v.array(
    v.object({
      table: v.string(),
      role: described(v.picklist(TABLE_ROLES), 'The lowest role that is revoked.'),
      columns: described(v.optional(v.array(v.string())), 'Omitted for the whole table.'),
    }),
  ),
  tableGrants: v.array(
    v.object({
      table: v.string(),
      role: v.picklist(TABLE_ROLES),
      columns: v.array(v.string()),
      wholeTable: described(v.boolean(), 'With the `write` role, this allows deletes.'),
    }),
  ),
})

export const DATABASE_ENDPOINTS = [
  endpoint(
    {
      method: 'GET',
      path: '/databases/:database/grants',
      operationId: 'listOwnGrants',
      summary: "List the token's own roles and revocations in a database",
      needs: 'a role on the database or on one of its tables',
      isForReaders: true,
      result: OwnGrants,
    },
    async ({ client, param, signal }) => {
      const { caller } = await anyStatus(client, signal)
      const isHere = ({ database }: { database: string }): boolean => database === param('database')
      const principal = {
        ...caller!,
        tableGrants: caller!.tableGrants?.filter(isHere),
        revocations: caller!.revocations?.filter(isHere),
      }
      const [access] = await describePrincipals(client, [principal], { signal })
      const grants = access!.tableGrants ?? []
      const tableGrants = grants.map(({ table, role, columns, wholeTable }) => ({
        table,
        role,
        columns: [...columns],
        wholeTable,
      }))
      const revocations = (access!.revocations ?? []).map(({ table, role, columns }) => ({
        table,
        role,
        columns: columns && [...columns],
      }))
      return { role: access!.grants.find(isHere)?.role ?? null, tableGrants, revocations }
    },
  ),
  endpoint(
    {
      method: 'GET',
      path: '/databases',
      operationId: 'listDatabases',
      summary: 'List the databases that the token can read, sorted by name',
      needs: 'a valid token',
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
      summary: 'Create an empty database, or copy an existing one',
      needs: 'the `admin` role on all databases',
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
      summary: 'Drop a database and its grants',
      needs: 'the `admin` role on the database',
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
      summary:
        'Export a snapshot as an SQLite file. The download is complete if its size matches Content-Length',
      needs: 'the `admin` role on the database',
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
      summary: 'Import an SQLite file, which must have 4096-byte pages and must not be in WAL mode',
      needs: 'the `admin` role on the database, or on all databases if the import creates it',
      query: v.object({
        replace: described(
          v.optional(v.picklist(['true', 'false'])),
          'Must be true to replace a database that already contains tables.',
        ),
      }),
      body: FILE,
      result: Done,
    },
    async ({ client, param, query, file, signal }) => {
      const name = param('database')
      const replace = query.replace === 'true'
      if (!replace) await refuseIfFilled(client, name, { signal })
      await client.importDatabase(name, file.toUpload(file.chunks()), { replace, signal })
      return {}
    },
  ),
]

/** Spares the client an upload that the leader would refuse at its end. */
async function refuseIfFilled(client: Client, name: string, options: OperationOptions) {
  const objects = await client
    .database(name)
    .query("select 1 from sqlite_schema where name not glob 'sqlite_*' limit 1", [], options)
    .catch((error: unknown) => {
      if (error instanceof QuorumliteError && error.code === 'DATABASE_NOT_FOUND') return []
      throw error
    })
  if (objects.length === 0) return
  throw new QuorumliteError('DATABASE_EXISTS', `database '${name}' already contains tables`, {
    hint: "Choose another name, or replace the database's contents (replace=true in the API).",
  })
}
