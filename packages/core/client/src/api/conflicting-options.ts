// Rejects combinations of options in which one option would be silently ignored. Only the options
// that the caller passed together are compared: a client or adapter default that does not apply to
// a call is never an error.

import { OptionError } from '@quorumlite/wire'
import type { BeginOptions, ReadOptions } from './options.ts'

/** @throws OptionError if an option does not apply to the consistency level */
export function checkReadConflicts({ consistency, position, maxStalenessMs }: ReadOptions): void {
  if (position !== undefined && consistency !== 'session')
    throw new OptionError('position', "requires consistency: 'session'")
  if (maxStalenessMs !== undefined && consistency !== 'stale')
    throw new OptionError('maxStalenessMs', "requires consistency: 'stale'")
}

/** @throws OptionError if the options ask for different kinds of read-write transactions */
export function checkConcurrencyConflicts({ long, concurrent }: BeginOptions): void {
  if (concurrent && long)
    throw new OptionError(
      'concurrent',
      'cannot be combined with long, because a long transaction holds the write lock until it ends',
    )
}

/** @throws OptionError if an option does not apply to the kind of transaction */
export function checkTransactionConflicts(options: BeginOptions): void {
  const { readOnly, long, concurrent, consistency, readFrom = 'leader' } = options
  if (readOnly && (long || concurrent))
    throw new OptionError(
      long ? 'long' : 'concurrent',
      'applies only to read-write transactions, and cannot be combined with readOnly',
    )
  if (!readOnly && (consistency === 'stale' || readFrom !== 'leader'))
    throw new OptionError(
      consistency === 'stale' ? 'consistency' : 'readFrom',
      "requires readOnly, because a read-write transaction always reads the leader's latest state",
    )
  checkConcurrencyConflicts(options)
  checkReadConflicts(options)
}
