// How a gateway reaches the node of its process, from whichever thread it runs in.

import type { GatewayOptions } from '@quorumlite/http'
import { createIdentity } from '@quorumlite/transport'
import { QuorumliteError } from '@quorumlite/wire'
import { type LocalNode, InProcessTransport } from '../in-process-transport.ts'
import { knownAddresses } from '../known-addresses.ts'

export interface NodeAccess extends GatewayOptions {
  readonly addresses: () => readonly string[]
  readonly createTransport: NonNullable<GatewayOptions['createTransport']>
}

/**
 * Returns the options with which a gateway reaches the node. `attached` returns that node, or
 * undefined while it starts. Requests then get status 503.
 */
export function besideNode(attached: () => LocalNode | undefined): NodeAccess {
  const node = (): LocalNode => {
    const started = attached()
    if (started) return started
    throw new QuorumliteError('UNAVAILABLE', 'the node of this gateway is starting')
  }
  return {
    addresses: () => knownAddresses(node().info),
    createTransport: async () => new InProcessTransport(node(), await createIdentity()),
  }
}
