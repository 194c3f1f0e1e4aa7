import type { Layer } from './layer.ts'

export const LAYER_NAMES = [
  'core',
  'core-rollback',
  'leases',
  'pauses',
  'pauses-control',
  'full',
  'transactions',
  'page-cache',
  'online',
  'formation',
  'deployment',
  'recovery',
  'rollback',
  'rollback-control',
  'fleet',
] as const
export type LayerName = (typeof LAYER_NAMES)[number]

/** Imports only the layer that is needed, since the full layer loads WebAssembly and the whole node. */
export async function loadLayer(name: LayerName): Promise<Layer> {
  switch (name) {
    case 'core':
      return (await import('./core/run.ts')).coreLayer
    case 'core-rollback':
      return (await import('./core/run.ts')).coreRollbackLayer
    case 'leases':
      return (await import('./leases/run.ts')).leaseLayer
    case 'pauses':
      return (await import('./leases/run.ts')).pauseLayer
    case 'pauses-control':
      return (await import('./leases/run.ts')).pauseControlLayer
    case 'full':
      return (await import('./full/layer.ts')).fullLayer
    case 'transactions':
      return (await import('./full/layer.ts')).transactionsLayer
    case 'page-cache':
      return (await import('./full/layer.ts')).pageCacheLayer
    case 'online':
      return (await import('./online/layer.ts')).onlineLayer
    case 'formation':
      return (await import('./formation/layer.ts')).formationLayer
    case 'deployment':
      return (await import('./deployment/layer.ts')).deploymentLayer
    case 'recovery':
      return (await import('./recovery/layer.ts')).recoveryLayer
    case 'rollback':
      return (await import('./rollback/layer.ts')).rollbackLayer
    case 'rollback-control':
      return (await import('./rollback/layer.ts')).rollbackControlLayer
    case 'fleet':
      return (await import('./fleet/layer.ts')).fleetLayer
  }
}
