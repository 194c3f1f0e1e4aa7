import { Option, type Command } from '@commander-js/extra-typings'
import {
  connect as connectToCluster,
  type Client,
  type ConnectOptions,
  type ConsistencyLevel,
} from '@quorumlite/client'
import { connect } from '../connect.ts'
import { JSON_HELP, usage } from './command-types.ts'
import { commaSeparated, integer } from './option-parsers.ts'

export type ConnectFlags = {
  connect?: string[]
  token?: string
  secret?: string
  timeoutMs?: number
  json?: true
}

export const CONSISTENCY_LEVELS: readonly ConsistencyLevel[] = ['linearizable', 'session', 'stale']
const TIMEOUT_MS = 10_000

/** Adds the options of all commands that connect to a cluster. */
export function withConnection(command: Command): Command<[], ConnectFlags> {
  const token = new Option(
    '--token <FILE>',
    'a token, instead of the secret (default: $QUORUMLITE_TOKEN_FILE, or the text in $QUORUMLITE_TOKEN)',
  )
  return command
    .option('--json', JSON_HELP)
    .optionsGroup('Connection (needs --connect, and a token or the secret):')
    .option('-c, --connect <ADDRESS>', 'host:port of any node; repeatable', commaSeparated)
    .addOption(token.conflicts('secret'))
    .option('-s, --secret <FILE>', "the cluster's secret (default: $QUORUMLITE_SECRET_FILE)")
    .option('--timeout-ms <N>', `the time for an answer (default: ${TIMEOUT_MS})`, integer(1))
    .optionsGroup('Options:')
}

/** Connects to the cluster that the options of a command name. */
export function connectBy(
  flags: ConnectFlags,
  more: Pick<ConnectOptions, 'database' | 'signal'> = {},
): Promise<Client> {
  return connectToCluster({ ...connectOptions(flags), ...more })
}

/** As `connectBy`, for commands about databases and rights. In a fleet, those concern all clusters. */
export function connectToAllBy(
  flags: ConnectFlags,
  more: Pick<ConnectOptions, 'database' | 'signal'> = {},
): Promise<Client> {
  return connect({ ...connectOptions(flags), ...more })
}

/** @throws a usage error if an address or a credential is missing */
export function connectOptions(flags: ConnectFlags): ConnectOptions {
  const { connect: addresses, timeoutMs = TIMEOUT_MS } = flags
  if (!addresses) throw usage('--connect ADDRESS is missing')
  return { addresses, ...credentialOf(flags), timeoutMs, integers: 'mixed' }
}

/**
 * Chooses the credential. Options have priority over the environment. In the environment a token
 * has priority over the secret, because it allows less.
 */
function credentialOf({ token, secret }: ConnectFlags): Pick<ConnectOptions, 'secret' | 'token'> {
  if (token !== undefined) return { token: { file: token } }
  if (secret !== undefined) return { secret: { file: secret } }
  const { QUORUMLITE_TOKEN_FILE, QUORUMLITE_TOKEN, QUORUMLITE_SECRET_FILE } = process.env
  if (QUORUMLITE_TOKEN_FILE) return { token: { file: QUORUMLITE_TOKEN_FILE } }
  if (QUORUMLITE_TOKEN) return { token: QUORUMLITE_TOKEN }
  if (QUORUMLITE_SECRET_FILE) return { secret: { file: QUORUMLITE_SECRET_FILE } }
  throw usage('--token FILE or --secret FILE is missing')
}
