// Describes how far a write has come, for `activity`. Every figure is measured.

import type { ActivityRecord, WritePhase } from '@quorumlite/wire'
import type { ClientTask } from './client-activity.ts'

const NAME_UNITS_MAX = 200

type Progress = Pick<
  ActivityRecord,
  | 'migration'
  | 'phase'
  | 'statementNumber'
  | 'statementCount'
  | 'bytesWritten'
  | 'scanPercent'
  | 'pagesDone'
  | 'pagesTotal'
>

export function describeProgress(task: ClientTask): Progress {
  const { draft, inThread } = task
  const index = inThread?.statementIndex ?? 0
  const labels = task.readMigrations?.() ?? []
  const label = labels.findLast(({ first }) => first <= index) ?? labels[0]
  // The batch of a migration also has statements that record it, which are not counted.
  const { first = 0, count = inThread?.statementCount ?? 0 } = label ?? {}
  const phase = phaseOf(task)
  return {
    migration: label?.name.slice(0, NAME_UNITS_MAX).toWellFormed(),
    phase,
    ...(phase === 'executing' && {
      statementNumber: Math.min(Math.max(index - first + 1, 1), count),
      statementCount: count,
    }),
    bytesWritten: inThread?.bytesWritten,
    scanPercent: phase === 'executing' || phase === 'checking' ? inThread?.scanPercent : 0,
    pagesDone: draft?.pagesDone,
    pagesTotal: draft?.pagesTotal,
  }
}

/** A write thread does not learn what happens to its pages, so the replica adds those phases. */
function phaseOf({ progress, draft, inThread }: ClientTask): WritePhase | undefined {
  const phase = inThread?.phase
  if (phase === 'catching up' || phase === 'committing') return phase
  if (draft) return 'replicating'
  return phase && progress === 'majority' ? 'committing' : phase
}
