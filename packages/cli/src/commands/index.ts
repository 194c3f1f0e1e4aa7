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
    ['demo', 'kill a leader under load, then undo a DELETE', () => import('../demo/demo.ts')],
    ['dev', 'run a local development node with the web console', () => import('./node/dev.ts')],
  ],
  'Run nodes': [
    ['secret', 'generate or rotate a cluster secret', () => import('./access/secret.ts')],
    ['start', 'run a node', () => import('./node/start.ts')],
    ['gateway', 'run a standalone HTTP gateway', () => import('./node/gateway.ts')],
  ],
  'Run an existing program': [
    ['run', 'run an SQLite application with automatic failover', () => import('./program/run.ts')],
    ['program', "manage a program started with 'run'", () => import('./program/program.ts')],
  ],
  'Work with data': [
    ['sql', 'run SQL or open an interactive shell', () => import('./data/sql.ts')],
    ['databases', 'list, create, copy and drop databases', () => import('./data/databases.ts')],
    ['migrate', 'apply pending schema migrations', () => import('./data/migrate.ts')],
    [
      'load',
      'import an SQLite file, an SQL script, a CSV file or PostgreSQL',
      () => import('./data/load.ts'),
    ],
    ['export', 'export a database to an SQLite file', () => import('./data/export.ts')],
    [
      'changes',
      'stream the change feed (CDC) and deliver webhooks',
      () => import('./data/changes.ts'),
    ],
    ['replica', 'maintain a live SQLite file for BI tools', () => import('./data/replica.ts')],
    ['purge', "erase dropped data from every node's disk", () => import('./cluster/purge.ts')],
  ],
  'Monitor a cluster': [
    ['status', "show the cluster's health and nodes", () => import('./cluster/status.ts')],
    [
      'health',
      'check whether a node is live, ready or the leader',
      () => import('./node/health.ts'),
    ],
    ['top', 'show live throughput, latency and slow statements', () => import('../top/top.ts')],
    [
      'statements',
      'show statistics and query plans for each statement',
      () => import('./cluster/statements.ts'),
    ],
    [
      'activity',
      'list statements, transactions and clients',
      () => import('./cluster/activity.ts'),
    ],
    ['cancel', 'terminate a statement, transaction or client', () => import('./cluster/cancel.ts')],
  ],
  'Manage membership': [
    ['role', 'make a node a voter, standby or spare', () => import('./cluster/role.ts')],
    [
      'policy',
      'show or set the number of voters and standbys',
      () => import('./cluster/policy.ts'),
    ],
    ['transfer', 'transfer leadership to another voter', () => import('./cluster/transfer.ts')],
    ['remove', 'permanently remove a node from the cluster', () => import('./cluster/remove.ts')],
  ],
  'Shard across clusters': [
    [
      'fleet',
      "show a fleet's clusters and move databases",
      async () => (await import('../fleet/index.ts')).loadFleetCommand(),
    ],
  ],
  'Control access': [
    ['principals', 'manage principals and their roles', () => import('./access/principals.ts')],
    ['tokens', 'list, create and revoke client tokens', () => import('./access/tokens.ts')],
    [
      'join-token',
      'create a token that lets one new node join',
      () => import('./access/join-token.ts'),
    ],
  ],
  'Back up and recover': [
    [
      'archive',
      'run, list, verify and prune continuous backups',
      () => import('./recovery/archive.ts'),
    ],
    ['backup', 'write a one-time backup to an archive', () => import('./recovery/backup.ts')],
    [
      'restore',
      'restore a database or cluster to a point in time',
      () => import('./recovery/restore.ts'),
    ],
    ['recover', 'recover a cluster after quorum loss', () => import('./recovery/recover.ts')],
    ['verify', "check a stopped node's data for corruption", () => import('./node/verify.ts')],
  ],
}

export const COMMANDS: readonly (readonly [...CommandEntry, task: string])[] = Object.entries(
  COMMANDS_BY_TASK,
).flatMap(([task, commands]) => commands.map((command) => [...command, task] as const))
