// Follows the committed state of every cluster, and checks it after each entry: who serves a name,
// with which content, and which permissions are valid.

import type { InlineNode } from '@quorumlite/node'
import { isServing, type PlacementState, stateOf } from '@quorumlite/wire'
import type { Coverage } from '../coverage.ts'

export type ClusterState = InlineNode['server']['replica']['state']

export interface CopyView {
  readonly cluster: string
  readonly id: number
  readonly name: string
  readonly state: PlacementState
  readonly checksum: string
  readonly identity: string | undefined
  readonly generation: number
  readonly revision: number
  readonly peer: string | undefined
}

interface ClusterView {
  readonly index: number
  readonly isConfirmed: boolean
  readonly copies: readonly CopyView[]
  /** The grants as `principal database`, and the ids of the tokens. */
  readonly permissions: readonly string[]
}

/** The content of a copy in these states must not change. */
const IMMUTABLE: ReadonlySet<PlacementState> = new Set(['frozen', 'released', 'sealed'])

export class OwnershipChecker {
  readonly violations: string[] = []
  /** The names that must always have a copy which serves, or which is about to. */
  readonly neverDropped: string[] = []
  /** The permissions whose revocation has returned, as in `ClusterView.permissions`. */
  readonly #revoked = new Set<string>()
  /** Called when a copy has got a new placement. */
  onStep: (copy: CopyView, before: CopyView | undefined) => void = () => undefined
  /** Each cluster as of the highest index that any of its nodes has applied. */
  readonly #views = new Map<string, ClusterView>()
  /** The checksum with which each generation of a database was released. */
  readonly #released = new Map<string, string>()
  readonly #coverage: Coverage

  constructor(coverage: Coverage) {
    this.#coverage = coverage
  }

  get copies(): CopyView[] {
    return [...this.#views.values()].flatMap(({ copies }) => copies)
  }

  get areAllConfirmed(): boolean {
    return [...this.#views.values()].every(({ isConfirmed }) => isConfirmed)
  }

  ownerOf(name: string): CopyView | undefined {
    return this.#serving().find((copy) => copy.name === name)
  }

  onNode(cluster: string, { server: { replica } }: InlineNode): void {
    const { state } = replica
    const apply = state.apply.bind(state)
    state.apply = (...args) => {
      const result = apply(...args)
      this.#update(cluster, state)
      return result
    }
    this.#update(cluster, state)
  }

  onRevoked(permission: string): void {
    this.#revoked.add(permission)
    this.#checkPermissions()
  }

  /** A recovery of the home that loses entries may lose revocations, too. */
  forgetRevocations(): void {
    this.#revoked.clear()
  }

  #update(cluster: string, state: ClusterState): void {
    const old = this.#views.get(cluster)
    if (old && state.appliedIndex <= old.index) return
    const view = toView(cluster, state)
    this.#views.set(cluster, view)
    const names = this.#serving().map(({ name }) => name)
    for (const name of names.filter((it, i) => names.indexOf(it) !== i))
      this.#report(`two clusters serve '${name}'`, name)
    this.#checkPermissions()
    // The confirmed clusters keep moving databases while another one is unconfirmed.
    for (const { id, state: placement, peer, identity, generation, checksum } of view.copies) {
      const wasFrozen = old?.copies.find((it) => it.id === id)?.state === 'frozen'
      if (wasFrozen && placement === 'released' && peer !== undefined)
        this.#released.set(`${identity} ${generation}`, checksum)
    }
    // A cluster that is recovered goes back, and the controller then changes its placements.
    if (!this.areAllConfirmed) return
    const sealed = this.copies.filter((it) => it.state === 'sealed').map(({ name }) => name)
    for (const name of this.neverDropped.filter((it) => ![...names, ...sealed].includes(it)))
      this.#report(`no cluster has '${name}'`, name)
    for (const copy of view.copies) {
      const before = old?.copies.find(({ id }) => id === copy.id)
      if (before) this.#checkChange(before, copy)
      if (copy.revision !== before?.revision) this.onStep(copy, before)
    }
  }

  #checkChange(before: CopyView, copy: CopyView): void {
    const { cluster, name, state, checksum, identity, generation } = copy
    if (IMMUTABLE.has(before.state) && checksum !== before.checksum)
      this.#report(`the ${before.state} copy of '${name}' in ${cluster} has changed`, name)
    if (state === before.state) return
    this.#coverage.count(`${before.state} becomes ${state}`)
    if (before.state !== 'sealed' || state !== 'active') return
    const expected = this.#released.get(`${identity} ${generation - 1}`)
    if (checksum === expected) return
    const source = expected ? `was released with ${expected}` : 'was not released'
    this.#report(`'${name}' is active in ${cluster} with ${checksum}, and ${source}`, name)
  }

  #checkPermissions(): void {
    for (const [cluster, { isConfirmed, permissions }] of this.#views) {
      for (const permission of isConfirmed ? permissions.filter((it) => this.#revoked.has(it)) : [])
        this.violations.push(
          `${cluster} has the right '${permission}', whose revocation has returned`,
        )
    }
  }

  #serving(): CopyView[] {
    const confirmed = [...this.#views.values()].filter(({ isConfirmed }) => isConfirmed)
    return confirmed.flatMap(({ copies }) => copies.filter((placement) => isServing({ placement })))
  }

  #report(what: string, name: string): void {
    const copies = this.copies.filter((copy) => copy.name === name)
    this.violations.push(`${what}: ${copies.map(describeCopy).join(', ')}`)
  }
}

export function describeCopy({ cluster, name, state, generation, id, peer }: CopyView): string {
  return `${name} ${state} in ${cluster} (id ${id}, generation ${generation}, peer ${peer ?? 'none'})`
}

function toView(cluster: string, state: ClusterState): ClusterView {
  const { appliedIndex: index, databases, access, fleet } = state
  const copies = [...databases.all()].map((database): CopyView => {
    const { id, name, checksum, placement } = database
    const { identity, generation = 0, revision = 0, peer } = placement ?? {}
    const where = { cluster, state: stateOf(database), peer }
    return { id, name, checksum, identity, generation, revision, ...where }
  })
  const grants = [...access.principals()].flatMap(({ name, grants: roles }) =>
    [...roles.keys()].map((database) => `${name} ${database}`),
  )
  const permissions = [...grants, ...[...access.tokens()].map(({ id }) => id)]
  return { index, isConfirmed: fleet?.unconfirmedIndex === 0, copies, permissions }
}
