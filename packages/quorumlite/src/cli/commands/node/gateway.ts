import { serveGateway } from '@quorumlite/http'
import { whenAborted } from '@quorumlite/runtime'
import { openArchive } from '../../../archive/lazy-exports.ts'
import { toGatewayLogger } from '../../../gateway/gateway-logger.ts'
import { keyFile, KEYS_HELP } from '../../archive-flags.ts'
import { type DefineCommand, usage } from '../../command-types.ts'
import { addressesOf, CONNECT_HELP, DATA_HELP } from '../../connection-flags.ts'
import { createLogger } from '../../create-logger.ts'
import { toHttpOptions, withHttpFlags } from '../../http-flags.ts'
import { toJson } from '../../output.ts'
import { commaSeparated, integer } from '../../option-parsers.ts'

export const define: DefineCommand = (command, io) => {
  const declared = command
    .usage('[--connect ADDRESS,...] [--listen ADDRESS] [options]')
    .description(`Runs an HTTP gateway without a node: for curl, the clients of libSQL and rqlite,
and the console. It has no data, and needs no secret or token, because each request carries one.
When it listens, it prints one line of JSON: {"started":true,"url":..,"pid":..}. SIGINT and SIGTERM
stop it, after the requests in progress. See docs/guides/http.md.`)
    .option('-c, --connect <ADDRESS>', CONNECT_HELP, commaSeparated)
    .option('-d, --data <DIR>', DATA_HELP)
    .option('-l, --listen <ADDRESS>', 'host:port, or :port for all interfaces', '127.0.0.1:4180')
    .option('--archive <URL>', 'lets administrators of all databases restore from this archive')
    .option('--archive-keys <FILE>', KEYS_HELP, keyFile)
    .option('--drain-ms <N>', 'how long a stop waits for requests', integer(0), 5000)
    .option('--json', 'logs one object in each line')
  withHttpFlags(declared).action(async (flags) => {
    const addresses = await addressesOf(flags, io.signal)
    const { archiveKeys: keys } = flags
    if (keys && flags.archive === undefined) throw usage('--archive-keys needs --archive URL')
    const server = await serveGateway({
      ...toHttpOptions(flags.listen, flags),
      addresses,
      archive: flags.archive === undefined ? undefined : await openArchive(flags.archive, { keys }),
      logger: toGatewayLogger(createLogger({ logLevel: 'info', ...flags }, io)),
    })
    io.out(toJson({ started: true, url: server.url, pid: process.pid }))
    await whenAborted(io.signal)
    await server.close({ drainMs: flags.drainMs })
  })
}
