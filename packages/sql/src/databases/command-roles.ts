import type { SqlCommand } from '../protocol/messages.ts'

/** How a command relates to databases that are evicted. */
export type CommandRole =
  /** Runs at once, whatever is evicted. */
  | 'independent'
  /** Reports that everything before it succeeded: waits for large commits. */
  | 'confirmation'
  /** Refused if too many commands wait. */
  | 'read'
  /** Refused when this node loses the leadership. */
  | 'write'
  /** Comes from the log and cannot be refused. */
  | 'change'

/** A new kind of command does not compile until it has a role here. */
export function roleOf(command: SqlCommand): CommandRole {
  switch (command.kind) {
    case 'markApplied':
    case 'scrubMemory':
      return 'confirmation'
    case 'query':
    case 'export':
      return 'read'
    case 'begin':
      return command.readOnly ? 'read' : 'write'
    case 'execute':
    case 'import':
    case 'encodeFragment':
      return 'write'
    case 'createDatabase':
    case 'copyDatabase':
    case 'restorePages':
    case 'finishRestore':
    case 'dropDatabase':
    case 'publishCommit':
    case 'applyCommit':
    case 'stageFragment':
    case 'applyStagedCommit':
    case 'discardStagedCommit':
    case 'abortSpeculation':
      return 'change'
    case 'setSizeLimit':
    case 'resetDatabases':
    case 'setLeadership':
    case 'ping':
    case 'step':
    case 'commit':
    case 'rollback':
    case 'grantCredit':
    case 'cancel':
    case 'resumeStream':
    case 'releaseResult':
    case 'withdrawStream':
    case 'withdrawBlocked':
    case 'touchTransaction':
    case 'pinDatabases':
    case 'readPinnedPages':
    case 'unpinDatabases':
    case 'measureMemory':
    case 'checkPages':
    case 'loadPages':
    case 'failLoad':
    case 'loadDatabase':
    case 'reserveMemory':
    case 'checkpointFinished':
    case 'attachReader':
    case 'detachReader':
      return 'independent'
    default:
      return command satisfies never
  }
}

/** The database whose pages the command needs; 0: none. */
export function databaseOf(command: SqlCommand): number {
  if (command.kind === 'copyDatabase') return command.source
  return 'database' in command ? command.database : 0
}

/** Bytes of a commit that waits, and that no client can be refused for. */
export function commitBytesOf(command: SqlCommand): number {
  const { kind } = command
  return kind === 'applyCommit' || kind === 'stageFragment' ? command.pages.length : 0
}
