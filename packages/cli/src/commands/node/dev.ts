import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Cluster } from '@quorumlite/cluster'
import { isStorageLost } from '@quorumlite/node'
import { whenAborted } from '@quorumlite/runtime'
import { loadToken } from '@quorumlite/transport'
import { ALL_DATABASES, QuorumliteError } from '@quorumlite/wire'
import { open, type Quorumlite } from 'quorumlite'
import { type DefineCommand, JSON_HELP } from '../../command-types.ts'
import { createLogger } from '../../create-logger.ts'
import { toJson } from '../../output.ts'
import { commaSeparated, integer } from '../../option-parsers.ts'
import { DEV_NODE_DIRECTORY, DEV_TOKEN_FILE } from '../../running-node.ts'

const PRINCIPAL = 'dev'
const HOST = '127.0.0.1'

export const define: DefineCommand = (command, io) => {
  command
    .description(`Runs a single development node with the HTTP gateway, the web console, and a
continuous backup with one week of retention. The node is reachable only from this machine. On
startup, it prints a sign-in link for the console and the connection settings for clients. The data
and token persist in DIR between runs; delete DIR to start over. SIGINT, SIGTERM or SIGHUP stops
the node.`)
    .option('-d, --data <DIR>', 'data directory; created if it does not exist', '.quorumlite')
    .option(
      '--port <N>',
      'node port, used by connect(); 0 picks a free port',
      integer(0, 65_535),
      4100,
    )
    .option(
      '--http-port <N>',
      'gateway and console port; 0 picks a free port',
      integer(0, 65_535),
      4180,
    )
    .option(
      '--cors <ORIGIN>',
      'allow cross-origin requests from this origin; repeatable',
      commaSeparated,
    )
    .option('--functions <FILE>', 'JavaScript module whose exports become SQL functions')
    .option('--json', JSON_HELP)
    .action(async ({ data, port, httpPort, cors, functions, json }) => {
      const directory = resolve(data)
      // A directory that exists may be the user's project, whose files must not become ignored.
      if (await mkdir(directory, { recursive: true, mode: 0o700 }))
        await writeFile(join(directory, '.gitignore'), '*\n')
      const log = createLogger({ logLevel: 'warn', ...(json && { json }) }, io)
      await using ql = await open({
        dataDir: join(directory, DEV_NODE_DIRECTORY),
        bootstrap: true,
        name: PRINCIPAL,
        listen: [`${HOST}:${port}`],
        http: { listen: `${HOST}:${httpPort}`, cors },
        archive: { url: pathToFileURL(join(directory, 'archive')).href, keepMs: 7 * 86_400_000 },
        ...(functions !== undefined && { functions }),
        // `info` is muted to hide audit events, which the logger writes regardless of its level.
        logger: { ...log, info: () => undefined },
        signal: io.signal,
      }).catch(withHintForDev)
      const tokenFile = join(directory, DEV_TOKEN_FILE)
      const settings = toSettings(ql, await provideToken(ql.cluster, tokenFile), tokenFile)
      io.out(
        json
          ? toJson({ started: true, ...settings, pid: process.pid })
          : describe(settings, directory),
      )
      const failure = await Promise.race([ql.failed, whenAborted(io.signal)])
      // Disposing of `ql` throws STORAGE_LOST too, and two errors would become a SuppressedError.
      if (failure && !isStorageLost(failure)) throw failure
    })
}

function withHintForDev(cause: unknown): never {
  if (!(cause instanceof QuorumliteError) || cause.code !== 'LISTEN_FAILED') throw cause
  const hint =
    "Stop the other 'quorumlite dev' process, or choose different ports with --port and --http-port."
  throw new QuorumliteError(cause.code, cause.message, { cause, hint })
}

/**
 * Returns the token of earlier starts, so that settings and links stay valid. Creates a new one if
 * there is none, or it was revoked.
 */
async function provideToken({ access }: Cluster, file: string): Promise<string> {
  await access.grant(PRINCIPAL, 'admin', ALL_DATABASES)
  const stored = (await readFile(file, 'utf8').catch(() => '')).trim()
  const keys = await loadToken(stored).catch(() => undefined)
  if ((await access.tokens()).some(({ id }) => id === keys?.id)) return stored
  const { token } = await access.createToken(PRINCIPAL)
  await writeFile(`${file}.new`, `${token}\n`, { mode: 0o600 })
  await rename(`${file}.new`, file)
  return token
}

interface Settings {
  readonly console: string
  readonly url: string
  readonly address: string
  readonly token: string
  readonly tokenFile: string
}

function toSettings({ http, node }: Quorumlite, token: string, tokenFile: string): Settings {
  const { url } = http!
  const address = node.addresses[0]!
  return { console: `${url}/console/#token=${token}`, url, address, token, tokenFile }
}

function describe(
  { console: link, url, address, token, tokenFile }: Settings,
  directory: string,
): string {
  const file = /^[\w./-]+$/.test(tokenFile) ? tokenFile : JSON.stringify(tokenFile)
  return `
quorumlite is running, with its data in ${directory}. Press Ctrl-C to stop.

  Console   ${link}

  Settings  QUORUMLITE_URL=${url}
            QUORUMLITE_TOKEN=${token}

  Node      connect({ addresses: ['${address}'], token: process.env.QUORUMLITE_TOKEN })
  libSQL    createClient({ url: process.env.QUORUMLITE_URL, authToken: process.env.QUORUMLITE_TOKEN })
  Shell     quorumlite sql --connect ${address} --token ${file}
  curl      curl -u ":$(cat ${file})" ${url}/db/request -d '["select 1"]'
`
}
