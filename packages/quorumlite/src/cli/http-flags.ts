import type { Command, OptionValues } from '@commander-js/extra-typings'
import type { HttpOptions } from '../gateway/run-gateway.ts'
import { usage } from './command-types.ts'
import { commaSeparated, databaseName, repeatable } from './option-parsers.ts'

type HttpFlags = {
  tlsCert?: string
  tlsKey?: string
  insecure?: true
  trustProxy?: true
  httpUrl?: string
  httpDb?: string
  cors?: string[]
  console: boolean
  httpLimit?: string[]
}

/** Adds the options of a gateway, except its address. */
export function withHttpFlags<Flags extends OptionValues>(
  command: Command<[], Flags>,
): Command<[], Flags & HttpFlags> {
  command
    .option(
      '--tls-cert <FILE>',
      'serves HTTPS with this certificate (PEM); renewals need no restart',
    )
    .option('--tls-key <FILE>', 'its private key')
    .option('--insecure', 'allows plain HTTP beyond loopback, as behind a proxy that ends TLS')
    .option('--trust-proxy', 'takes the address of a client from X-Forwarded-For')
    .option('--http-url <URL>', 'the URL of this gateway alone, if a load balancer has several')
    .option(
      '--http-db <NAME>',
      'the database at /; others are at /d/NAME/ (default: main)',
      databaseName,
    )
    .option('--cors <ORIGIN>', 'pages of this origin may send requests; repeatable', commaSeparated)
    .option('--no-console', 'does not serve the console')
    .option(
      '--http-limit <NAME=VALUE>',
      'a limit of docs/reference/http-api.md, as in bodyBytesMax=1048576; repeatable',
      repeatable,
    )
  return command as Command<[], Flags & HttpFlags>
}

/**
 * Converts the gateway's flags to its options. Returns undefined if no address is given.
 *
 * @throws a usage error if the flags are invalid or do not fit together
 */
export function toHttpOptions(listen: string, flags: HttpFlags): HttpOptions
export function toHttpOptions(listen: string | undefined, flags: HttpFlags): HttpOptions | undefined
export function toHttpOptions(
  listen: string | undefined,
  flags: HttpFlags,
): HttpOptions | undefined {
  const { tlsCert, tlsKey, insecure, trustProxy, httpUrl, httpDb, cors, httpLimit } = flags
  if (listen === undefined) {
    const given = [tlsCert, tlsKey, insecure, trustProxy, httpUrl, httpDb, cors, httpLimit]
    if (flags.console && given.every((flag) => flag === undefined)) return undefined
    throw usage('the options of the gateway need --http ADDRESS')
  }
  if ((tlsCert === undefined) !== (tlsKey === undefined))
    throw usage('--tls-cert and --tls-key have to be given together')
  const limits = (httpLimit ?? []).map((setting): [string, number] => {
    const [, name, value] = /^(\w+)=(\d+)$/.exec(setting) ?? []
    if (!name) throw usage(`--http-limit takes NAME=NUMBER, not '${setting}'`)
    return [name, Number(value)]
  })
  return {
    listen,
    tls: tlsCert === undefined ? undefined : { cert: { file: tlsCert }, key: { file: tlsKey! } },
    insecure,
    trustProxy,
    url: httpUrl,
    database: httpDb,
    cors,
    console: flags.console,
    limits: Object.fromEntries(limits),
  }
}
