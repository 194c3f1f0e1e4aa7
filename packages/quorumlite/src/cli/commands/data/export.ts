import {
  CONNECT_HELP,
  CONNECT_OPTIONS,
  consistency,
  count,
  text,
  usage,
  type Command,
} from '../../command.ts'
import { connectBy } from '../../connection.ts'
import { exportToFile } from '../../database-file.ts'
import { toJson } from '../../output.ts'

const MIB = 1 << 20

export const exportCommand: Command = {
  name: 'export',
  help: `Usage: quorumlite export --connect ADDRESS... --secret FILE [--db NAME] [--replace] FILE

Writes a snapshot of database NAME to an SQLite file. Writers are not blocked. The file is written as FILE.tmp, and renamed
when it is complete and on disk. Only its owner may read it. With --node, a follower can do the work instead of the leader.

      --db NAME            the database (default: main)
      --replace            replaces an existing file
      --node ID            exports from this node (default: the leader, if it can be reached)
      --consistency LEVEL  linearizable (default), session, or stale, which needs no majority
${CONNECT_HELP}`,
  options: {
    ...CONNECT_OPTIONS,
    db: { type: 'string' },
    replace: { type: 'boolean' },
    consistency: { type: 'string' },
    node: { type: 'string' },
  },
  async run({ options, positionals, io }) {
    const [file, ...more] = positionals
    if (file === undefined || file === '-' || more.length > 0)
      throw usage('name one file', 'export')
    const level = consistency(options, 'export')
    const database = text(options, 'db') ?? 'main'
    const nodeId = count(options, 'node', 0, 'export')
    await using client = await connectBy(options, 'export', database)
    const show = io.progress
    try {
      const exported = await exportToFile(client, file, {
        replace: options['replace'] === true,
        consistency: level,
        ...(nodeId > 0 && { readFrom: nodeId }),
        signal: io.signal,
        ...(show && { onProgress: (bytes, total) => show(progressLine(database, bytes, total)) }),
      })
      show?.('')
      const { bytes, index } = exported
      if (options['json']) io.out(toJson({ database, file, ...exported }))
      else
        io.out(
          `${file}: ${bytes} bytes of '${database}' from node ${exported.nodeId} at index ${index}`,
        )
      return 0
    } catch (cause) {
      show?.('')
      throw cause
    }
  },
}

export function progressLine(database: string, bytes: number, bytesTotal: number): string {
  const percent = Math.floor((100 * bytes) / bytesTotal)
  const [done, total] = [bytes, bytesTotal].map((amount) => (amount / MIB).toFixed(1))
  return `${database}: ${done} of ${total} MiB (${percent}%)`
}
