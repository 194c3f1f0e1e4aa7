// Resolves a host name without libuv's thread pool, for when another lookup hangs there. Node's
// `Resolver` sends DNS queries from the event loop, but knows neither the hosts file nor search
// domains, so this file implements both: see hosts(5) and resolv.conf(5).

import type { LookupAddress } from 'node:dns'
import { Resolver } from 'node:dns/promises'
import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'

const QUERY_TIMEOUT_MS = 1000

export interface DirectSources {
  /** The text of /etc/hosts. */
  readonly hosts: string
  /** The text of /etc/resolv.conf. */
  readonly resolvConf: string
  readonly resolver: Pick<Resolver, 'resolve4' | 'resolve6'>
}

/**
 * Looks a name up in the hosts file, and then in DNS. Returns an empty array if neither has it.
 *
 * @throws the error of a DNS query that got no answer
 */
export async function lookupDirectly(
  host: string,
  { hosts, resolvConf, resolver }: DirectSources = systemSources(),
): Promise<LookupAddress[]> {
  const listed = wordsOfLines(hosts)
    .filter((words) => words.includes(host.toLowerCase(), 1))
    .map(([address]) => address!)
  if (listed.length > 0) return listed.map(withFamily)
  for (const name of searchList(host, resolvConf)) {
    const found =
      (await resolver.resolve4(name).catch(ifMissing)) ??
      (await resolver.resolve6(name).catch(ifMissing))
    if (found) return found.map(withFamily)
  }
  return []
}

function searchList(host: string, resolvConf: string): string[] {
  if (host.endsWith('.')) return [host]
  const lines = wordsOfLines(resolvConf)
  const [, ...domains] = lines.findLast(([key]) => key === 'search' || key === 'domain') ?? []
  const [, ndots = 1] = /\bndots:(\d+)/.exec(lines.flat().join(' ')) ?? []
  const qualified = domains.map((domain) => `${host}.${domain}`)
  return host.split('.').length > Number(ndots) ? [host, ...qualified] : [...qualified, host]
}

function wordsOfLines(text: string): string[][] {
  const lines = text.toLowerCase().split('\n')
  return lines.map((line) => line.replace(/[#;].*/, '').match(/\S+/g) ?? [])
}

function withFamily(address: string): LookupAddress {
  return { address, family: isIP(address) }
}

function ifMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOTFOUND' && error.code !== 'ENODATA') throw error
}

function systemSources(): DirectSources {
  const resolver = new Resolver({ timeout: QUERY_TIMEOUT_MS, tries: 1 })
  return { hosts: readIfAny('/etc/hosts'), resolvConf: readIfAny('/etc/resolv.conf'), resolver }
}

/** Reads a file synchronously, because an asynchronous read would need the thread pool. */
function readIfAny(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    // Not every system has these files.
    return ''
  }
}
