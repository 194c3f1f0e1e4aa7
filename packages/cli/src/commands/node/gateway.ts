import { serveGateway } from '@quorumlite/http'
import { whenAborted } from '@quorumlite/runtime'
import { openArchive } from 'quorumlite/archive'
import { toGatewayLogger } from 'quorumlite/internal'
import { keyFile, KEYS_HELP } from '../../archive-flags.ts'
import { type DefineCommand, usage } from '../../command-types.ts'
import { addressesOf, CONNECT_HELP, DATA_HELP } from '../../connection-flags.ts'
import { createLogger } from '../../create-logger.ts'
import { toHttpOptions, withHttpFlags } from '../../http-flags.ts'
import { toJson } from '../../output.ts'
import { commaSeparated, durationFrom } from '../../option-parsers.ts'

export const define: DefineCommand = (command, io) => {
  const declared = command
    .usage('[--connect ADDRESS,...] [--listen ADDRESS] [options]')
    .description(`Runs a standalone HTTP gateway, without a node, for curl, libSQL and rqlite
clients, and the web console. The gateway stores no data and requires no secret or token, because
each request carries its own credentials. Once it is listening, it prints one line of JSON:
{"started":true,"url":..,"pid":..}. On SIGINT, SIGTERM or SIGHUP, it finishes in-flight requests
and exits.
See docs/guides/http.md.`)
    .option('-c, --connect <ADDRESS>', CONNECT_HELP, commaSeparated)
    .option('-d, --data <DIR>', DATA_HELP)
    .option(
      '-l, --listen <ADDRESS>',
      'host:port to listen on, or :port for all interfaces',
      '127.0.0.1:4180',
    )
    .option(
      '--archive <URL>',
      'allow clients with the admin role on all databases to restore from this archive',
    )
    .option('--archive-keys <FILE>', KEYS_HELP, keyFile)
    .option(
      '--drain-timeout <DURATION>',
      'how long to wait for in-flight requests on shutdown (default: 5s)',
      durationFrom('0s'),
    )
    .option('--json', 'write logs as one JSON object per line')
  withHttpFlags(declared).action(async (flags) => {
    const addresses = await addressesOf(flags, io.signal)
    const { archiveKeys: keys } = flags
    if (keys && flags.archive === undefined) throw usage('--archive-keys requires --archive URL')
    const server = await serveGateway({
      ...toHttpOptions(flags.listen, flags),
      addresses,
      archive: flags.archive === undefined ? undefined : await openArchive(flags.archive, { keys }),
      logger: toGatewayLogger(createLogger({ logLevel: 'info', ...flags }, io)),
    })
    io.out(toJson({ started: true, url: server.url, pid: process.pid }))
    await whenAborted(io.signal)
    await server.close({ drainMs: flags.drainTimeout ?? 5_000 })
  })
}
