import { get } from 'node:http'
import { json } from 'node:stream/consumers'
import type { NodeHealth } from '@quorumlite/node'
import { toHostPort, toMultiaddr } from '@quorumlite/transport'
import { JSON_HELP, usage, type DefineCommand } from '../../command-types.ts'
import { durationFrom, oneOf } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'

const CHECKS = ['live', 'ready', 'leader'] as const

export const define: DefineCommand = (command, io, setExitCode) => {
  command
    .description(`Checks whether a node is live, ready or the leader. No secret is required. Exits
with code 0 if the check passes, or 1 if it fails or the node does not respond.`)
    .argument('<ADDRESS>', "the node's --health address, as host:port")
    .argument('[CHECK]', CHECKS.join(', '), oneOf(CHECKS), 'ready')
    .option(
      '--timeout <DURATION>',
      'how long to wait for a response (default: 2s)',
      durationFrom('1ms'),
    )
    .option('--json', JSON_HELP)
    .action(async (address, check, options) => {
      const tcp = toHostPort(toMultiaddr(address))
      if (!tcp) throw usage(`ADDRESS must be host:port, not '${address}'`)
      const signal = AbortSignal.timeout(options.timeout ?? 2_000)
      const health = await new Promise<NodeHealth>((resolve, reject) => {
        const request = get({ ...tcp, path: `/${check}`, signal })
        request.on('response', (response) => resolve(json(response) as Promise<NodeHealth>))
        request.on('error', reject)
      }).catch((cause: Error): NodeHealth => {
        const reason = `could not query the health endpoint at ${address}: ${cause.message}`
        return { live: false, ready: false, leader: false, reason }
      })
      const failure = health.reason ? `not ${check}: ${health.reason}` : `not ${check}`
      io.out(options.json ? toJson(health) : health[check] ? check : failure)
      if (!health[check]) setExitCode(1)
    })
}
