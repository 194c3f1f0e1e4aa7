// Loads libp2p, which is large, only when it is needed. Other threads start faster without it.

import type { Identity } from './identity.ts'
import type { Libp2pTransportOptions } from './libp2p-transport.ts'
import type { Transport } from '../transport.ts'

/** See libp2p-transport.ts. */
export async function openLibp2pTransport(options?: Libp2pTransportOptions): Promise<Transport> {
  const loaded = await import('./libp2p-transport.ts')
  return loaded.openLibp2pTransport(options)
}

/** See identity.ts. */
export async function createIdentity(): Promise<Identity> {
  const loaded = await import('./identity.ts')
  return loaded.createIdentity()
}

/** See identity.ts. */
export async function loadOrCreateIdentity(file: string): Promise<Identity> {
  const loaded = await import('./identity.ts')
  return loaded.loadOrCreateIdentity(file)
}
