// The description of a feature. To measure another one, add an entry to one of the lists that
// all-features.ts imports.

import type { NativeSite, Site, SqlAccess } from './sites.ts'

export type Interface = 'embedded' | 'connect' | 'http' | 'cli'

/** The part of a trial that is measured. */
export type Work = () => Promise<unknown>

export interface Feature {
  readonly name: string
  /** A usual number of rows, tables or callers. The suite also runs ten times as many. */
  readonly size: number
  readonly interfaces: readonly Interface[]
  /** Sets up a new node, which is not measured, and returns the work. */
  readonly prepare: (site: Site, size: number) => Promise<Work>
  /** The same job in native SQLite, if it has one. */
  readonly reference?: {
    readonly program: 'better-sqlite3' | 'sqlite3'
    readonly prepare: (site: NativeSite, size: number) => Promise<Work>
  }
}

/** Describes a feature that runs the same SQL on a node and in better-sqlite3. */
export function sqlFeature(
  name: string,
  size: number,
  prepare: (
    site: { readonly setup: SqlAccess; readonly sql: SqlAccess },
    size: number,
  ) => Promise<Work>,
): Feature {
  const interfaces = ['embedded', 'connect', 'http'] as const
  return { name, size, interfaces, prepare, reference: { program: 'better-sqlite3', prepare } }
}

/** Calls `work` with each number below `count`, with up to 16 calls in flight. */
export async function concurrently(
  count: number,
  work: (i: number) => Promise<unknown>,
): Promise<void> {
  let next = 0
  const loop = async (): Promise<void> => {
    while (next < count) await work(next++)
  }
  await Promise.all(Array.from({ length: 16 }, loop))
}

/** Keeps a trial that has done only part of its job from looking fast. */
export function checkCount(actual: number, expected: number): void {
  if (actual !== expected) throw new Error(`counted ${actual} instead of ${expected}`)
}
