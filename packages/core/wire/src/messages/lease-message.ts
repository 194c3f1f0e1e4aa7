// The messages by which a node gets and returns a read lease. packages/core/node/README.md has the protocol.

import type * as pb from '../../generated/messages.js'

export type LeaseMessage = pb.OneOf<pb.LeaseMessageAlternatives>

/**
 * How long a lease lasts, from the moment at which its holder has asked for it. This and
 * `LEASE_GUARD_MS` belong to the protocol, and are no options: all nodes have to agree on them.
 */
export const LEASE_MS = 250

/** How long other nodes honour a lease. The difference to `LEASE_MS` allows for clocks that drift. */
export const LEASE_GUARD_MS = 300
