import type { LayerName } from '../layers.ts'

/** One change of a source file: `find` has to occur exactly once. */
export interface Edit {
  /** Path from the root of the repository. */
  readonly file: string
  readonly find: string
  readonly replace: string
}

/** One planted bug. */
export interface Mutant {
  readonly name: string
  /** The layer of the simulator that should find it. */
  readonly layer: LayerName
  readonly edits: readonly Edit[]
}

type Place = readonly [file: string, find: string, replace: string]

/** A bug is one change, or several if the same rule is implemented in several places. */
export function mutantsOf(
  layer: LayerName,
  mutants: Readonly<Record<string, Place | readonly Place[]>>,
): Mutant[] {
  return Object.entries(mutants).map(([name, places]) => {
    const list = isOne(places) ? [places] : places
    const edits = list.map(([file, find, replace]) => ({
      file: `packages/${file}`,
      find,
      replace,
    }))
    return { name, layer, edits }
  })
}

function isOne(places: Place | readonly Place[]): places is Place {
  return typeof places[0] === 'string'
}

/** Returns the source with the bug. Throws unless `find` occurs exactly once. */
export function plant(source: string, { file, find, replace }: Edit): string {
  const times = source.split(find).length - 1
  if (times !== 1) throw new Error(`this text occurs ${times} times in ${file}, not once:\n${find}`)
  return source.replace(find, () => replace)
}
