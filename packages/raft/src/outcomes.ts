// Results of calls that may be refused in normal operation. They are constants, so that a refusal
// costs nothing.

/** Result of `step()`. */
export type StepOutcome =
  | 'accepted'
  /** Of an older term, repeated, or without effect in this role. */
  | 'ignored'
  /** A vote request that was ignored because a leader is alive (leader stickiness). */
  | 'leaderAlive'
  /** From a node that is not a member, and of a type that only members may send. */
  | 'unknownPeer'
  /** Addressed to another node, or from this one. */
  | 'misrouted'
  /** Of no known type, or with fields that no correct node sends. */
  | 'malformed'
  /** A read, proposal or transfer that only a leader can serve. */
  | 'notLeader'
  /**
   * The leader expects entries that this node does not have, or conflicts with committed entries:
   * acknowledged data was lost on one of the two disks. The caller has to stop the node.
   */
  | 'diverged'

/** Result of `campaign()`. */
export type CampaignOutcome =
  | 'started'
  | 'alreadyLeader'
  /** A learner, a removed node, or one that is installing a snapshot. */
  | 'notPromotable'
  /** A committed configuration change has to be applied first. */
  | 'unappliedConfChange'

/** Result of `readIndex(context)`. */
export type ReadIndexOutcome =
  /** A later Ready has a ReadState or a dropped read with this context, if the caller keeps calling `tick()`. */
  | 'accepted'
  /** No leader is known. Retry after an election. */
  | 'noLeader'

/** Result of `transferLeader(target)`. */
export type TransferOutcome =
  | 'started'
  /** The request was forwarded to the leader, which does not report the result. */
  | 'forwarded'
  | 'noLeader'
  | 'alreadyLeader'
  | 'alreadyInProgress'
  /** The target is a learner or no member. */
  | 'notVoter'
