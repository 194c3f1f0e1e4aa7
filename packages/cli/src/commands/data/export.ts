import { describeBytes } from '@quorumlite/wire'
import { usage, type DefineCommand } from '../../command-types.ts'
import { connectToAllBy, CONSISTENCY_LEVELS, withConnection } from '../../connection-flags.ts'
import { databaseName, integer, oneOf } from '../../option-parsers.ts'
import { exportToFile } from '../../export-to-file.ts'
import { toJson } from '../../output.ts'
import { describeProgress } from '../../parse-size.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Exports a snapshot of database NAME to an SQLite file without blocking writes.
The data is written to FILE.tmp, which is renamed once it is complete and flushed to disk. The file
is readable only by its owner. Use --node to export from a follower instead of the leader.`)
    .argument('<FILE>')
    .option('--db <NAME>', 'database name', databaseName, 'main')
    .option('--replace', 'overwrite an existing file')
    .option('--portable', 'omit the decimal collation, and checks on decimals and times')
    .option('--node <ID>', 'node to export from (default: the leader, if reachable)', integer(1))
    .option(
      '--consistency <LEVEL>',
      'linearizable (default), session, or stale, which works without a quorum',
      oneOf(CONSISTENCY_LEVELS),
    )
    .action(async (file, { db: database, node, consistency = 'linearizable', ...options }) => {
      if (file === '-') throw usage('FILE cannot be standard output')
      await using client = await connectToAllBy(options, { database })
      const exported = await exportToFile(client, file, {
        replace: options.replace === true,
        portable: options.portable === true,
        consistency,
        ...(node !== undefined && { readFrom: node }),
        signal: io.signal,
        onProgress: (bytes, total) => io.progress(describeProgress(database, bytes, total)),
      })
      const { bytes, nodeId, index } = exported
      const size = describeBytes(bytes)
      if (options.json) io.out(toJson({ database, file, ...exported }))
      else io.out(`${file}: exported '${database}' (${size}) from node ${nodeId} at index ${index}`)
    })
}
