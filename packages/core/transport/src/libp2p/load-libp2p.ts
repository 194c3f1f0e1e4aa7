// Loads libp2p, which is large, only when it is needed. Threads that do not use it start faster.

import type { Identity } from './identity.ts'
import type { Libp2pTransportOptions } from './libp2p-transport.ts'
import type { Transport } from '../transport-types.ts'

/** Loads libp2p-transport.ts, and calls its function of this name. */
export async function openLibp2pTransport(options?: Libp2pTransportOptions): Promise<Transport> {
  const loaded = await import('./libp2p-transport.ts')
  return loaded.openLibp2pTransport(options)
}

/** Loads identity.ts, and calls its function of this name. */
export async function createIdentity(): Promise<Identity> {
  const loaded = await import('./identity.ts')
  return loaded.createIdentity()
}

/** Loads identity.ts, and calls its function of this name. */
export async function loadOrCreateIdentity(file: string): Promise<Identity> {
  const loaded = await import('./identity.ts')
  return loaded.loadOrCreateIdentity(file)
}
