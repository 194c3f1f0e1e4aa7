import { type FileReplicaStatus, replicateToFile } from '@quorumlite/replica'
import { sleep, systemClock } from '@quorumlite/runtime'
import type { QuorumliteError } from '@quorumlite/wire'
import { type DefineCommand, usage } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { databaseName, durationFrom } from '../../option-parsers.ts'
import { counted, printable, toJson } from '../../output.ts'

const STATUS_INTERVAL_MS = 10_000

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Maintains an ordinary SQLite file that follows database NAME, until interrupted.
Any program can read the file while it is being updated. It contains the tables and columns that the
token may read. The change feed must be enabled. See docs/guides/file-replica.md.`)
    .argument('<FILE>')
    .option('--db <NAME>', 'database name', databaseName, 'main')
    .option('--once', 'exit once the file has caught up')
    .option(
      '--mode <OCTAL>',
      'file permissions, such as 640 (default: 600 for a new file)',
      fileMode,
    )
    .option(
      '--status-interval <DURATION>',
      `how often to print the lag (default: ${STATUS_INTERVAL_MS / 1000}s)`,
      durationFrom('10ms'),
    )
    .action(async (file, { db: database, once, mode, statusInterval, ...flags }) => {
      if (file === '-') throw usage('FILE cannot be standard output')
      const { signal } = io
      await using db = await connectToAllBy(flags, { database, signal })
      let failure: QuorumliteError | undefined
      await using replica = await replicateToFile(db, file, {
        mode,
        signal,
        inProcess: true,
        onProgress: ({ syncedAt, rows }) => {
          if (syncedAt === undefined) io.progress(`loading ${database}: ${counted(rows, 'row')}`)
        },
        onWarning: ({ kind, message }) => {
          if (kind !== 'stopped') io.err(`quorumlite: ${printable(message)}`)
        },
      })
      const stopped = new AbortController()
      void replica.failed.then((error) => {
        failure = error
        stopped.abort()
      })
      const ended = AbortSignal.any([signal, stopped.signal])
      do {
        const { status } = replica
        const error = status.error && { code: status.error.code, message: status.error.message }
        const fields = { database, file, ...status, error }
        io.out(flags.json ? toJson(fields) : printable(`${file}: ${describe(database, status)}`))
        if (once) return
        await sleep(systemClock, statusInterval ?? STATUS_INTERVAL_MS, ended)
      } while (!ended.aborted)
      if (failure) throw failure
    })
}

function describe(database: string, { lagMs, rows, error }: FileReplicaStatus): string {
  const lag = lagMs === undefined ? 'no data' : `lag ${(lagMs / 1000).toFixed(2)} s`
  const problem = error ? `, not updating: ${error.message} (${error.code})` : ''
  return `replica of '${database}', ${lag}, ${counted(rows, 'row')} applied${problem}`
}

function fileMode(text: string): number {
  if (/^0?[67][0-7]{2}$/.test(text)) return Number.parseInt(text, 8)
  throw usage('It must be octal permissions that let the owner read and write, such as 640.')
}
