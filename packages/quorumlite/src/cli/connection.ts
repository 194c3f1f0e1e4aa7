import { connect, type Client, type ConnectOptions } from '@quorumlite/client'
import { count, text, texts, usage, type OptionValues } from './command.ts'

/** Connects to the cluster that the options of a command name. */
export function connectBy(
  options: OptionValues,
  command: string,
  database?: string,
  signal?: AbortSignal,
): Promise<Client> {
  return connect({
    ...connectOptions(options, command),
    ...(database !== undefined && { database }),
    ...(signal && { signal }),
  })
}

/** @throws QuorumliteError INVALID_ARGUMENT if an address or a credential is missing */
export function connectOptions(options: OptionValues, command: string): ConnectOptions {
  const addresses = texts(options, 'connect').flatMap((list) => list.split(','))
  if (addresses.length === 0) throw usage('--connect ADDRESS is missing', command)
  const timeoutMs = count(options, 'timeout-ms', 10_000, command)
  return { addresses, ...credentialOf(options, command), timeoutMs, integers: 'mixed' }
}

/** Options come before the environment. In the environment, a token comes before the secret, because it allows less. */
function credentialOf(
  options: OptionValues,
  command: string,
): Pick<ConnectOptions, 'secret' | 'token'> {
  const [token, secret] = [text(options, 'token'), text(options, 'secret')]
  if (token !== undefined && secret !== undefined)
    throw usage('give --token or --secret, not both', command)
  if (token !== undefined) return { token: { file: token } }
  if (secret !== undefined) return { secret: { file: secret } }
  const { QUORUMLITE_TOKEN_FILE, QUORUMLITE_TOKEN, QUORUMLITE_SECRET_FILE } = process.env
  if (QUORUMLITE_TOKEN_FILE) return { token: { file: QUORUMLITE_TOKEN_FILE } }
  if (QUORUMLITE_TOKEN) return { token: QUORUMLITE_TOKEN }
  if (QUORUMLITE_SECRET_FILE) return { secret: { file: QUORUMLITE_SECRET_FILE } }
  throw usage('--token FILE or --secret FILE is missing', command)
}
