import { malformed } from '../errors.ts'
import { readFlag, readList, readNumber, readOptional, readText } from '../protobuf/fields.ts'
import type { pb } from '../protobuf/protobufjs-codec.ts'
import type { Placement, Role, RoleRecords } from './roles.ts'

export function readPlacement(node: Pick<pb.Member.$Properties, keyof Placement>): Placement {
  return {
    staysLearner: readFlag(node.staysLearner),
    ...(node.staysSpare && { staysSpare: true }),
    ...(node.failureDomain && { failureDomain: readText(node.failureDomain) }),
  }
}

export function readRoleRecords(
  records: Pick<pb.MemberChange.$Properties, keyof RoleRecords>,
): RoleRecords {
  const roleSettings = readOptional(records.roleSettings, (settings) => ({
    standbys: readNumber(settings.standbys),
    replaceAfterMs: readNumber(settings.replaceAfterMs),
  }))
  const roleChanges = readList(records.roleChanges, (change) => ({
    nodeId: readNumber(change.nodeId),
    from: readRole(readText(change.from)),
    to: readRole(readText(change.to)),
    reason: readText(change.reason),
    atMs: readNumber(change.atMs),
    index: readNumber(change.index),
  }))
  return { ...(roleSettings && { roleSettings }), ...(roleChanges.length > 0 && { roleChanges }) }
}

function readRole(name: string): Role | 'none' {
  if (name === 'voter' || name === 'standby' || name === 'spare' || name === 'none') return name
  throw malformed('a change to or from an unknown role')
}
