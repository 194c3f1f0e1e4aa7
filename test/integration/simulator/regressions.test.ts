// Seeds that have found a bug before. A change of the simulator changes what they do, but they are
// cheap.

import { expect, test } from 'vitest'
import { loadLayer } from '../../sim/layers.ts'

test.each([
  // A snapshot arrived while configuration changes were handed out and not applied.
  ['core', [2078452999, 2078457005]],
  // A snapshot was stored with the commit index of later entries, and the node crashed before those.
  ['leases', [612_309_208]],
  // A stale read at a node that had not applied the schema yet was reported as a violation.
  ['full', [73_003, 795_835_972]],
  // A restarted leader failed transactions on a damaged page, although its peers had connected.
  ['full', [80_800_811]],
  // After a hung disk had recovered, the apply loop that had waited for it was called stalled.
  ['full', [301_377]],
  // An accepted snapshot was discarded after 30 s, while a write to the log still hung.
  ['full', [612_290_064]],
  // A lost majority was not reported: after a join, in a joint configuration, and by a learner.
  ['formation', [2081250814, 2081251257, 2081251454]],
  // A stopping voter kept its vote: the leader did not know of a new member, or of other stops, yet.
  ['deployment', [612_080_848, 612_080_932, 612_080_940]],
  // `status` reported no leader and no conflict if it had connected to a node that was joining.
  ['recovery', [500_542, 500_772, 500_829, 501_136]],
  // A recovered node without writes gave way to one old node, and ended another that knew no leader.
  ['recovery', [501_444]],
  // Of two recoveries without writes, the one with the worse log continued, until an old node ended it.
  ['recovery', [500_394]],
  // A read waited for a mirror in a drained cluster, which its own database had left.
  ['fleet', [612_290_015]],
  // A second agent left a newer mirror behind, while the first one went on with the older one.
  ['fleet', [612_290_650]],
  // A leader whose clock was a day ahead let the whole change feed expire.
  ['fleet', [712_301_338]],
  // The simulator did not expect that a recovery loses a whole database.
  ['fleet', [712_300_298]],
  // The simulator expected a leader at every moment of its last checks.
  ['deployment', [712_301_426]],
  // The simulator compared timelines before a restarted node had finished its startup survey.
  ['recovery', [1_005]],
  // A process that was killed during that survey was later mistaken for its successor.
  ['recovery', [1_060_000_721]],
  // After a term was reused, a node applied its own conflicting entry and reported ready.
  ['rollback', [1_060_000_703]],
  // The simulator required a leader to have an old entry that only a later term had committed.
  ['core', [1_060_059_192]],
  // The simulator restored a second disk before the first had regained its committed, unapplied entries.
  ['core-rollback', [173_531_378]],
  // A learner kept reporting a leader that had stepped down.
  ['formation', [806_000_076]],
  // The simulator did not report the loss of a snapshot whose receiver crashed while it was paused.
  ['core-rollback', [80_803_635]],
] as const)('the %s layer is clean with the seeds %j', async (name, seeds) => {
  const layer = await loadLayer(name)
  for (const seed of seeds) expect((await layer.run(seed)).failure, `seed ${seed}`).toBeUndefined()
})
