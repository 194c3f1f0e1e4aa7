// The results of calls that may be refused in normal operation. They are string constants instead
// of errors, so that a refusal costs nothing.

/** Result of `step()`. */
export type StepOutcome =
  | 'accepted'
  /** The message is from an older term, is a repetition, or has no effect in this role. */
  | 'ignored'
  /** A vote request that was ignored because a leader is alive (leader stickiness). */
  | 'leaderAlive'
  /** The sender is not a member, and only members may send this type of message. */
  | 'unknownPeer'
  /** The message is addressed to another node, or claims to come from this node. */
  | 'misrouted'
  /** The message has an unknown type, or fields that no correct node sends. */
  | 'malformed'
  /** The message is a request that only a leader can serve. */
  | 'notLeader'
  /**
   * The leader's log conflicts with entries that this node has committed, so acknowledged data was
   * lost. The caller must pass no further messages of that leader.
   */
  | 'diverged'

/** Result of `campaign()`. */
export type CampaignOutcome =
  | 'started'
  | 'alreadyLeader'
  /** This node is a learner, has been removed, or is installing a snapshot. */
  | 'notPromotable'
  /** A committed configuration change has to be applied first. */
  | 'unappliedConfChange'

/** Result of `readIndex(context)`. */
export type ReadIndexOutcome =
  /**
   * A later Ready has a ReadState or a dropped read with this context, if the caller keeps calling
   * `tick()`.
   */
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
