import type { Layer } from './layer.ts'

export const LAYER_NAMES = ['core', 'full'] as const
export type LayerName = (typeof LAYER_NAMES)[number]

/** Imports only the layer that is needed, since the full layer loads WebAssembly and the whole node. */
export async function loadLayer(name: LayerName): Promise<Layer> {
  return name === 'core'
    ? (await import('./core/run.ts')).coreLayer
    : (await import('./full/layer.ts')).fullLayer
}
