import { LEASE_TABLE } from './lease-table.ts'

/**
 * The tables that quorumlite's features keep in an application's database, and what each one holds.
 * An application may have its own table with a `sync_` name, so those must also have `columns`.
 */
export const OWN_TABLES: ReadonlyMap<string, { holds: string; columns?: readonly string[] }> =
  new Map([
    [LEASE_TABLE, { holds: 'the leases and fencing tokens of runExclusively()' }],
    ['quorumlite_migrations', { holds: 'the migration history' }],
    ['quorumlite_outbox', { holds: 'undelivered outbox messages' }],
    ['quorumlite_inbox', { holds: 'the IDs of delivered outbox messages' }],
    ['sync_database', { holds: 'offline sync state', columns: ['number', 'tenant', 'id'] }],
    [
      'sync_device',
      { holds: 'offline sync state', columns: ['user', 'device', 'last', 'failures'] },
    ],
    [
      'sync_rejected',
      { holds: 'offline sync state', columns: ['user', 'device', 'number', 'first'] },
    ],
  ])
