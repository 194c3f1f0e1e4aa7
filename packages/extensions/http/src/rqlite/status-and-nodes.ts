// rqlite's `/status`, `/nodes` and `/readyz`, with the fields that its clients read. Clients look
// for the HTTP address of the leader there. Every gateway finds the leader itself, so a client gets
// the address of the gateway that it has asked.

import { clusterOf } from '@quorumlite/cluster'
import { formatAddress } from '@quorumlite/transport'
import type { GatewayContext, RequestContext } from '../routing/route-context.ts'
import { isSet } from '../routing/check-query.ts'
import { limitMs } from './query-parameters.ts'

/** The release of rqlite whose API the gateway implements. Some clients check it. */
const API_VERSION = 'v8.0.0'
const TIMEOUT_MS = 5000

export async function answerStatus(c: RequestContext, context: GatewayContext): Promise<Response> {
  const id = String(await leaderOf(c))
  const nodes = c.var.client.members.map(({ nodeId, addresses }) => ({
    id: String(nodeId),
    addr: formatAddress(addresses[0] ?? ''),
  }))
  const leader = { node_id: id, addr: nodes.find((node) => node.id === id)?.addr ?? '' }
  const metadata = { [id]: { api_addr: new URL(publicUrlOf(c, context)).host } }
  return respond(c, {
    build: { version: API_VERSION, product: 'quorumlite' },
    store: { ready: true, leader, nodes, metadata },
  })
}

export async function answerNodes(c: RequestContext, context: GatewayContext): Promise<Response> {
  const leaderId = await leaderOf(c)
  const timeoutMs = limitMs(c, 'timeout')
  const options = { signal: c.env.exchange.signal, ...(timeoutMs && { timeoutMs }) }
  const status = await clusterOf(c.var.client).status(options)
  const ver = c.req.query('ver')
  const nodes = status.nodes
    .filter(({ role }) => role === 'voter' || isSet(c, 'nonvoters'))
    .map(({ member, role, error }) => ({
      id: String(member.nodeId),
      // Only one node gets an `api_addr`, because a client would repeat a write at each address.
      ...(member.nodeId === leaderId && { api_addr: publicUrlOf(c, context) }),
      addr: formatAddress(member.addresses[0] ?? ''),
      voter: role === 'voter',
      reachable: !error,
      leader: member.nodeId === leaderId,
      ...(error && { error: error.message }),
    }))
  return respond(
    c,
    ver === '2' ? { nodes } : Object.fromEntries(nodes.map((node) => [node.id, node])),
  )
}

/**
 * Answers `/readyz`. Without a token the gateway cannot ask the cluster, and only reports that it
 * runs.
 */
export async function answerReady(c: RequestContext): Promise<Response> {
  if (!c.get('client') || isSet(c, 'noleader')) return c.text('[+]node ok\n')
  await leaderOf(c)
  return c.text('[+]node ok\n[+]leader ok\n[+]store ok\n')
}

/**
 * Returns the URL at which the client reaches this gateway. The headers of a proxy need no trust
 * here, because only the sender of the request gets the answer.
 */
function publicUrlOf(c: RequestContext, { options }: GatewayContext): string {
  if (options.url) return options.url.replace(/\/$/, '')
  const own = new URL(c.req.url)
  const forwarded = (name: string): string | undefined =>
    c.req.header(`x-forwarded-${name}`)?.split(',')[0]!.trim()
  const protocol = forwarded('proto') === 'https' ? 'https:' : own.protocol
  const url = `${protocol}//${forwarded('host') ?? own.host}`
  return URL.canParse(url) ? new URL(url).origin : own.origin
}

function respond(c: RequestContext, body: object): Response {
  const json = JSON.stringify(body, null, isSet(c, 'pretty') ? 4 : 0)
  return c.body(json, 200, { 'content-type': 'application/json' })
}

function leaderOf(c: RequestContext): Promise<number> {
  const timeoutMs = limitMs(c, 'timeout') ?? TIMEOUT_MS
  return c.var.client.waitForLeader({ timeoutMs, signal: c.env.exchange.signal })
}
