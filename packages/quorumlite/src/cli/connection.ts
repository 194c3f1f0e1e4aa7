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

/** @throws QuorumliteError INVALID_ARGUMENT if an address or the secret is missing */
export function connectOptions(options: OptionValues, command: string): ConnectOptions {
  const addresses = texts(options, 'connect').flatMap((list) => list.split(','))
  if (addresses.length === 0) throw usage('--connect ADDRESS is missing', command)
  const file = text(options, 'secret') ?? process.env['QUORUMLITE_SECRET_FILE']
  if (file === undefined) throw usage('--secret FILE is missing', command)
  const timeoutMs = count(options, 'timeout-ms', 10_000, command)
  return { addresses, secret: { file }, timeoutMs, integers: 'mixed' }
}
