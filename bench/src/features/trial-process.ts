// trial-process.js FEATURE INTERFACE|native SIZE: runs one trial, and prints its usage as JSON. Each
// trial has a process of its own, so that none inherits the memory or compiled code of another.

import { removeLeftoversAtExit } from '@quorumlite/harness/leftovers'
import { FEATURES } from './all-features.ts'
import type { Interface } from './feature.ts'
import { openNativeSite, openSite } from './sites.ts'
import { measureUsage, type Usage } from './usage.ts'

removeLeftoversAtExit()
const [name, via, size] = process.argv.slice(2)
const feature = FEATURES.find((each) => each.name === name)!
console.log(JSON.stringify(await (via === 'native' ? measureNative() : measureOurs())))

async function measureNative(): Promise<Usage> {
  await using site = await openNativeSite()
  return await measureUsage(await feature.reference!.prepare(site, Number(size)), () => [])
}

async function measureOurs(): Promise<Usage> {
  await using site = await openSite(via as Interface)
  const nodes = (): number[] =>
    site.cluster?.nodes.filter(({ running }) => running).map(({ pid }) => pid) ?? []
  return await measureUsage(await feature.prepare(site, Number(size)), nodes)
}
