/**
 * Mutants that take more than ten seeds of the full or the transactions layer, a hundred of the
 * lease layer, or four thousand of the core layer, to be found. `--sample` draws from the others,
 * which are found within seconds.
 */
export const RARE: ReadonlySet<string> = new Set([
  'a crash loses a committed configuration change',
  'a new leader keeps match indexes of an earlier term',
  'a follower commits entries beyond those of the append',
  '2: a registration lasts no longer than the lease',
  '2: a request is registered after its index is taken',
  '2: a lease is granted during a change of members',
  'a leader serves linearizable reads without a quorum',
  'a leader accepts writes before it has applied an entry of its term',
  'proposals of an earlier term are appended and their base is not checked',
  'a log that conflicts with the installed snapshot is kept',
  'a failed sync is treated as success',
  'a failed sync of the journal is treated as success',
  'a power failure loses a committed removal',
  'a duplicate of a request in flight is executed again',
  'a session read does not wait for its position',
  'only one of several coalesced writes is recorded',
  '2: a snapshot reads the changes of the open grant',
])
