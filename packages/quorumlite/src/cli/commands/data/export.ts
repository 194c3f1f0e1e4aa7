import { describeBytes } from '@quorumlite/wire'
import { usage, type DefineCommand } from '../../command-types.ts'
import { connectToAllBy, CONSISTENCY_LEVELS, withConnection } from '../../connection-flags.ts'
import { databaseName, integer, oneOf } from '../../option-parsers.ts'
import { exportToFile } from '../../export-to-file.ts'
import { toJson } from '../../output.ts'
import { describeProgress } from '../../parse-size.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Writes a snapshot of database NAME to an SQLite file. Writers are not blocked.
The file is written as FILE.tmp, and renamed when it is complete and on disk. Only its owner may
read it. With --node, a follower can do the work instead of the leader.`)
    .argument('<FILE>')
    .option('--db <NAME>', 'the database', databaseName, 'main')
    .option('--replace', 'replaces an existing file')
    .option('--node <ID>', 'the node that exports (default: the leader, if reachable)', integer(1))
    .option(
      '--consistency <LEVEL>',
      'linearizable (default), session, or stale, which needs no majority',
      oneOf(CONSISTENCY_LEVELS),
    )
    .action(async (file, { db: database, node, consistency = 'linearizable', ...options }) => {
      if (file === '-') throw usage('FILE cannot be standard output')
      await using client = await connectToAllBy(options, { database })
      const exported = await exportToFile(client, file, {
        replace: options.replace === true,
        consistency,
        ...(node !== undefined && { readFrom: node }),
        signal: io.signal,
        onProgress: (bytes, total) => io.progress(describeProgress(database, bytes, total)),
      })
      const { bytes, nodeId, index } = exported
      const size = describeBytes(bytes)
      if (options.json) io.out(toJson({ database, file, ...exported }))
      else io.out(`${file}: ${size} of '${database}' from node ${nodeId} at index ${index}`)
    })
}
