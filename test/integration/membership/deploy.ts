import { sleep } from '@quorumlite/runtime'
import { onTestFinished } from 'vitest'
import type { InlineNodeOptions } from '../../support/inline-cluster.ts'
import { type Instance, Instances, type Naming } from '../../support/instances.ts'
import { SEED } from '../../support/seed.ts'

/** Starts three instances that bootstrap a cluster, and then `extras` more that join it. */
export async function deploy(naming: Naming, extras: number, node: InlineNodeOptions = {}) {
  const instances = new Instances({ seed: SEED, node }, naming)
  const { inline } = instances
  onTestFinished(() => instances.running.forEach((each) => instances.kill(each)))
  const first = await instances.add(3)
  await instances.whenReady()
  const added = await instances.add(extras, { joinOnly: true })
  await instances.whenReady()
  const client = await inline.connect({ addresses: ['/memory/host-0'] })
  await inline.run(client.execute('create table t (v)'))
  const close = (...some: Instance[]) =>
    inline.run(Promise.all(some.map((it) => instances.close(it))))
  const wait = (ms: number) => inline.run(sleep(inline.clock, ms), ms + 1)
  const idOf = (instance: Instance) => instances.nodeOf(instance)!.info.nodeId
  return { instances, inline, client, first, added, close, wait, idOf }
}
