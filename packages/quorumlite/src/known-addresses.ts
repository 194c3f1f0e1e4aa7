import type { NodeInfo } from '@quorumlite/node'

/**
 * Returns the addresses at which a client in the process of a node begins. The node's own come first,
 * because only they are sure to be current: `members` is from its start, and all may have moved.
 */
export function knownAddresses({ nodeId, addresses, members }: NodeInfo): string[] {
  const others = members.filter((member) => member.nodeId !== nodeId)
  return [...addresses, ...others.flatMap((member) => member.addresses)]
}
