import type { Fleet } from '@quorumlite/fleet'
import type { QuorumliteError } from '@quorumlite/wire'
import { expect, onTestFinished } from 'vitest'
import { InlineFleet, type InlineFleetOptions } from '../../support/inline-fleet.ts'

export interface TestFleet {
  readonly world: InlineFleet
  /** Has the secret. */
  readonly fleet: Fleet
  readonly run: <T>(promise: Promise<T>, limitMs?: number) => Promise<T>
  /** The code of the error, or 'ok'. */
  readonly codeOf: (promise: Promise<unknown>) => Promise<string>
  /** Creates a database with an empty table `t` in a cluster, without pinning it there. */
  readonly create: (name: string, cluster: string) => Promise<void>
  /** The states of all copies of a name, such as `c1:released`, as the leaders have them. */
  readonly copiesOf: (name: string) => string[]
}

/** A fleet in virtual time, by default of two clusters of one node. It is closed after the test. */
export async function startFleet(options: Partial<InlineFleetOptions> = {}): Promise<TestFleet> {
  return useFleet(await InlineFleet.start({ seed: 1, nodes: 1, ...options }))
}

export async function useFleet(world: InlineFleet): Promise<TestFleet> {
  onTestFinished(async () => {
    const failures = [...world.clusters.values()].flatMap((cluster) => cluster.failures)
    expect([...failures, ...world.failures]).toEqual([])
    await world.close()
  })
  const fleet = await world.connect()
  const run: TestFleet['run'] = (promise, limitMs) => world.run(promise, limitMs)
  return {
    world,
    fleet,
    run,
    codeOf: (promise) =>
      run(
        promise.then(
          () => 'ok',
          (error: QuorumliteError) => error.code ?? Promise.reject(error),
        ),
      ),
    async create(name, cluster) {
      await run(fleet.createDatabase(name, { cluster }))
      await run(fleet.move(name, cluster, { pin: false }))
      await run(fleet.database(name).execute('create table t (v)'))
    },
    copiesOf: (name) =>
      [...world.clusters].flatMap(([clusterName, cluster]) => {
        const machine = cluster.leader() ?? cluster.running()[0]
        if (machine === undefined) return []
        const { databases } = cluster.node(machine).server.replica.state
        return databases
          .encode()
          .filter((copy) => copy.name === name)
          .map(({ placement }) => `${clusterName}:${placement?.state ?? 'active'}`)
      }),
  }
}
