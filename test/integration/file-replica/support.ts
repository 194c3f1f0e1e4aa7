import { existsSync, readFileSync } from 'node:fs'
import { DatabaseSync } from 'node:sqlite'
import type { Database } from 'quorumlite'
import {
  type FileReplicaOptions,
  type FileReplicaWarning,
  replicateToFile,
} from 'quorumlite/replica'
import { sqliteContents } from '../../support/sink-contents.ts'

export function openFile(path: string) {
  const connection = new DatabaseSync(path)
  return Object.assign(connection, {
    all: (sql: string) => connection.prepare(sql).all() as Record<string, unknown>[],
  })
}

export function queryFile(path: string, sql: string) {
  using file = openFile(path)
  return file.all(sql)
}

/** By default, it writes in this process, because a virtual clock does not wait for another one. */
export async function replicate(db: Database, path: string, options: FileReplicaOptions = {}) {
  const warnings: FileReplicaWarning[] = []
  const onWarning = (warning: FileReplicaWarning) => void warnings.push(warning)
  const replica = await replicateToFile(db, path, { onWarning, inProcess: true, ...options })
  const warned = (kind: FileReplicaWarning['kind']) =>
    warnings.filter((it) => it.kind === kind).map(({ message }) => message)
  return Object.assign(replica, { warned })
}

/** The tables and indexes, and each value with its storage class. */
export async function contentsOf(source: Database | string) {
  using file = typeof source === 'string' ? openFile(source) : undefined
  const all = await sqliteContents(file ?? (source as Database))
  const { _quorumlite_replica: _, _quorumlite_omitted: __, sqlite_schema: schema, ...rows } = all
  const copied = schema!.filter((sql) => !/^create trigger|_quorumlite_/i.test(sql))
  // The file names the parent column of each foreign key.
  const implicit = (sql: string) => sql.replaceAll(/(?<=references [^(,]+)\("?\w+"?\)/g, '')
  return { ...rows, schema: copied.map(implicit) }
}

/**
 * Whether the file or its WAL contains a text. Reading a file releases this process's locks on it,
 * which does not matter while all of its connections are in this process.
 */
export function isOnDisk(path: string, text: string): boolean {
  return [path, `${path}-wal`].some((it) => existsSync(it) && readFileSync(it).includes(text))
}
