// trial-process.js INTERFACE|native SIZE FEATURE...: measures features that share a fixture, and
// prints their usage as JSON. No trial inherits the memory or compiled code of another.

import { removeLeftoversAtExit } from '@quorumlite/harness/leftovers'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { FEATURES } from './all-features.ts'
import { type Interface, openNativeSite, openSite } from './sites.ts'
import { measureUsage, type Usage } from './usage.ts'

removeLeftoversAtExit()
const [via, sizeText, ...names] = process.argv.slice(2)
const size = Number(sizeText)
const features = names.map((name) => FEATURES.find((each) => each.name === name)!)
const { fixture } = features[0]!
const usages: Usage[] = []
await (via === 'native' ? measureNative() : measureOurs())
console.log(JSON.stringify(usages))

async function measureNative(): Promise<void> {
  await using site = await openNativeSite()
  await fixture?.fill?.(site, size)
  for (const { reference } of features)
    usages.push(await measureUsage(await reference!.prepare(site, size), () => []))
}

async function measureOurs(): Promise<void> {
  await using site = await openSite(via as Interface, fixture)
  await fixture?.fill?.(site, size)
  const pids = (): number[] =>
    site.resources
      .flatMap((resource) => (resource instanceof ProcessCluster ? resource.nodes : []))
      .flatMap(({ running, pid }) => (running ? pid : []))
  for (const feature of features)
    usages.push(await measureUsage(await feature.prepare(site, size), pids))
}
