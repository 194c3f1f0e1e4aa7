import { get } from 'node:http'
import { json } from 'node:stream/consumers'
import type { NodeHealth } from '@quorumlite/node'
import { toHostPort, toMultiaddr } from '@quorumlite/transport'
import { count, usage, type Command } from '../../command.ts'
import { toJson } from '../../output.ts'

const CHECKS = ['live', 'ready', 'leader'] as const
const TIMEOUT_MS = 2_000

export const healthCommand: Command = {
  name: 'health',
  help: `Usage: quorumlite health ADDRESS [live | ready | leader]

Asks one node whether it is live, ready (the default) or the leader. ADDRESS is the host:port of its option --health. No secret is
needed. The exit code is 0 if the check passes, and 1 if it fails or the node does not answer.

      --timeout-ms N       how long to wait for the answer (default: ${TIMEOUT_MS})
      --json               one line of JSON on standard output
  -h, --help               this text`,
  options: {
    'timeout-ms': { type: 'string' },
    json: { type: 'boolean' },
    help: { type: 'boolean', short: 'h' },
  },
  async run({ options, positionals: [address, name = 'ready'], io }) {
    const tcp = address && toHostPort(toMultiaddr(address))
    if (!tcp) throw usage('ADDRESS must be host:port', 'health')
    const check = CHECKS.find((each) => each === name)
    if (!check) throw usage(`the check must be one of ${CHECKS.join(', ')}`, 'health')
    const signal = AbortSignal.timeout(count(options, 'timeout-ms', TIMEOUT_MS, 'health'))
    const health = await new Promise<NodeHealth>((resolve, reject) => {
      const request = get({ ...tcp, path: `/${check}`, signal })
      request.on('response', (response) => resolve(json(response) as Promise<NodeHealth>))
      request.on('error', reject)
    }).catch((cause: Error): NodeHealth => {
      const reason = `no health endpoint answers at ${address}: ${cause.message}`
      return { live: false, ready: false, leader: false, reason }
    })
    const failure = health.reason ? `not ${check}: ${health.reason}` : `not ${check}`
    io.out(options['json'] ? toJson(health) : health[check] ? check : failure)
    return health[check] ? 0 : 1
  },
}
