// Mutants of the rules for clients that are cloned or frozen, or whose node is rolled back.

import { type Mutant, mutantsOfTests } from './mutant.ts'

const PENDING = 'node/src/replica/writes/pending-writes.ts'

export const SESSION_MUTANTS: readonly Mutant[] = mutantsOfTests(
  'test/integration/writes/vm-snapshots.test.ts',
  {
    'does not issue a session id twice': {
      'a session id is a log index': [
        'node/src/server/quotas/session-opener.ts',
        '? this.#createId(peer) : undefined',
        '? undefined : undefined',
      ],
    },
    'is reported once to a client': {
      'a client insists on a term that was rolled back': [
        'client/src/connections/cluster-topology.ts',
        'if (isSingleNode || hasRestarted) this.#term = 0',
        '',
      ],
      'admission trusts a watermark that was rolled back': [
        'node/src/replica/writes/write-admission.ts',
        '(session), request.lowWatermark)',
        '(session), 0)',
      ],
    },
    'ends commit streams and reloads replicas': {
      'new commits hide a rollback': [
        'client/src/connections/position-tracker.ts',
        '{ index: position.index, termStart }',
        '{ index: position.index }',
      ],
    },
    'runs each write once': {
      'a write joins a different one with its number': [
        PENDING,
        'if (!other || !fingerprints) return undefined',
        'return undefined',
      ],
      'coalesced writes store no fingerprints': [
        'node/src/replica/state-machine/session-table.ts',
        'this.fingerprints = request.fingerprints',
        '',
      ],
      'a fingerprint ignores the connection': [
        'client/src/writes/fingerprint.ts',
        'let hash = connectionNonce',
        'let hash = 0',
      ],
    },
    'imports a file under a number': {
      'a stored result is returned for any fingerprint': [
        PENDING,
        'isReused ? NUMBER_REUSED : result',
        'result',
      ],
    },
    'cluster version 5 has the same session state': {
      'fingerprints are stored during a rolling upgrade': [
        'node/src/replica/state-machine/state-machine.ts',
        'this.clusterVersion < REQUEST_IDENTITY_VERSION',
        'false',
      ],
    },
    'after a freeze of eleven minutes': {
      'a renewal succeeds although it expires its session': [
        'node/src/server/write-handler.ts',
        'verify?.()',
        '',
      ],
      'a transaction fails with its session': [
        'client/src/transactions/move-transaction.ts',
        'isSessionLost(loss.cause)',
        'false',
      ],
      'a session does not age during a suspend': [
        'client/src/writes/write-sessions.ts',
        "session.isAliveAt('wallMs', this.#clock.wallMs())",
        'true',
      ],
    },
  },
)
