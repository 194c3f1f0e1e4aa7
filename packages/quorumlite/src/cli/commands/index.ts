import type { DefineCommand } from '../command-types.ts'

type CommandEntry = readonly [
  name: string,
  summary: string,
  load: () => Promise<{ define: DefineCommand }>,
]

/**
 * The commands by task, in the order of the help. The module of a command is loaded only when the
 * command is called.
 */
const COMMANDS_BY_TASK: Readonly<Record<string, readonly CommandEntry[]>> = {
  'Try it': [
    ['demo', 'kills a leader under load, and undoes a DELETE', () => import('../demo/demo.ts')],
    ['dev', 'runs a local node with the console, for development', () => import('./node/dev.ts')],
  ],
  'Run nodes': [
    ['secret', 'generates the secret of a new cluster', () => import('./access/secret.ts')],
    ['start', 'runs a node', () => import('./node/start.ts')],
    ['gateway', 'runs an HTTP gateway without a node', () => import('./node/gateway.ts')],
  ],
  'Run an existing program': [
    [
      'run',
      'lets a program on SQLite survive the loss of its machine',
      () => import('./program/run.ts'),
    ],
    [
      'program',
      'shows, moves, exports and restores that program',
      () => import('./program/program.ts'),
    ],
  ],
  'Work with data': [
    ['sql', 'runs SQL, or opens a shell', () => import('./data/sql.ts')],
    [
      'databases',
      'lists, creates, copies and drops databases',
      () => import('./data/databases.ts'),
    ],
    ['migrate', 'applies the SQL files that a database lacks', () => import('./data/migrate.ts')],
    ['load', 'fills a database from an SQLite file or a script', () => import('./data/load.ts')],
    ['export', 'writes a database to an SQLite file', () => import('./data/export.ts')],
    [
      'changes',
      'follows the change feed, and delivers webhooks',
      () => import('./data/changes.ts'),
    ],
    [
      'purge',
      'erases dropped data from the disks of all nodes',
      () => import('./cluster/purge.ts'),
    ],
  ],
  'Watch a cluster': [
    [
      'status',
      'shows whether the cluster is healthy, and its nodes',
      () => import('./cluster/status.ts'),
    ],
    ['health', 'checks whether one node is live, ready or leads', () => import('./node/health.ts')],
    ['top', 'shows load, latencies and slow statements, live', () => import('../top/top.ts')],
    [
      'activity',
      'lists statements, transactions and clients',
      () => import('./cluster/activity.ts'),
    ],
    ['cancel', 'ends a statement, transaction or client', () => import('./cluster/cancel.ts')],
  ],
  'Change members': [
    ['role', 'makes a node a voter, standby or spare', () => import('./cluster/role.ts')],
    ['policy', 'manages the number of voters and standbys', () => import('./cluster/policy.ts')],
    [
      'transfer',
      'transfers the leadership to another voter',
      () => import('./cluster/transfer.ts'),
    ],
    ['remove', 'removes a node from the cluster permanently', () => import('./cluster/remove.ts')],
  ],
  'Grow beyond one cluster': [
    ['fleet', 'shows the clusters of a fleet, and moves databases', () => import('./fleet.ts')],
  ],
  'Control access': [
    ['principals', 'manages principals and their roles', () => import('./access/principals.ts')],
    [
      'tokens',
      'lists, creates and revokes the tokens of clients',
      () => import('./access/tokens.ts'),
    ],
    ['join-token', 'creates a token for one new node', () => import('./access/join-token.ts')],
  ],
  'Back up and recover': [
    [
      'archive',
      'runs, lists, verifies and prunes an archive',
      () => import('./recovery/archive.ts'),
    ],
    ['backup', 'adds the present state to an archive, once', () => import('./recovery/backup.ts')],
    [
      'restore',
      'restores a database or a cluster as of any time',
      () => import('./recovery/restore.ts'),
    ],
    [
      'recover',
      'continues a cluster whose majority is lost',
      () => import('./recovery/recover.ts'),
    ],
    ['verify', "checks a stopped node's directory for damage", () => import('./node/verify.ts')],
  ],
}

export const COMMANDS: readonly (readonly [...CommandEntry, task: string])[] = Object.entries(
  COMMANDS_BY_TASK,
).flatMap(([task, commands]) => commands.map((command) => [...command, task] as const))
