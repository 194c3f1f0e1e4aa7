import { reachesFleet } from '@quorumlite/client/internal'
import type { DrainProgress, Fleet, FleetOverview, FleetPlan, MoveStatus } from '@quorumlite/fleet'
import { describeBytes, QuorumliteError } from '@quorumlite/wire'
import type { DefineCommand } from '../command-types.ts'
import { connectToAllBy, withConnection } from '../connection-flags.ts'
import { commaSeparated, databaseName, oneOf } from '../option-parsers.ts'
import { counted, printable, toJson } from '../output.ts'
import { table } from '../shell/rendering/table-layout.ts'

/** What an action prints: with --json, and without. */
type Output = readonly [json: object, text: string]

const BALANCES = ['auto', 'suggest', 'off'] as const

export const define: DefineCommand = (command, io, setExitCode) => {
  const parent = withConnection(command)
    .description(`Manages a fleet: several clusters that share their databases and tokens. The
address of any node is enough. Commands about members, such as status and role, concern only the
cluster of that address. See docs/guides/fleet.md.`)
  const { signal } = io
  const run = async (action: (fleet: Fleet) => Promise<Output>): Promise<void> => {
    await using client = await connectToAllBy(parent.opts(), { signal })
    if (!reachesFleet(client)) {
      const hint = 'Start its nodes with --fleet-peers, or with the option `fleet` of open().'
      throw new QuorumliteError('INVALID_ARGUMENT', 'the cluster is not a part of a fleet', {
        hint,
      })
    }
    const [json, text] = await action(client as Fleet)
    io.out(parent.opts().json ? toJson(json) : text)
  }
  parent
    .command('status')
    .alias('list')
    .summary('shows the clusters, their fill, the moves and problems (the default)')
    .description(`Shows the clusters, the moves with their reasons, and problems. The fill of a
cluster is the highest of: its share of the disk, of the 10,000 databases that it can have, and of
the last 15 minutes that its leader was busy. The exit code is 1 if there is a problem.`)
    .action(() =>
      run(async (fleet) => {
        const overview = await fleet.overview({ signal })
        if (overview.problems.length > 0) setExitCode(1)
        return [overview, describeOverview(overview)]
      }),
    )
  parent
    .command('plan')
    .description('shows what drains and the balancer would move now, and why')
    .action(() =>
      run(async (fleet) => {
        const plan = await fleet.plan({ signal })
        return [plan, describePlan(plan)]
      }),
    )
  parent
    .command('move')
    .summary('moves a database to another cluster while it is in use')
    .description(`Moves a database to another cluster while it is in use. Its writes wait for a few
commits at the end. SIGINT cancels the move, unless it is in its last steps. To pin or unpin a
database without moving it, name the cluster that has it.`)
    .argument('<NAME>', 'the database', databaseName)
    .argument('<CLUSTER>', 'the cluster that gets it')
    .option('--pin', 'the balancer and drains leave the database there')
    .option('--no-pin', 'they may move it again')
    .option('-f, --force', 'rolls back transactions that do not end within a second')
    .option('--no-wait', 'exits when the move has begun')
    .action((database, cluster, options) =>
      run(async (fleet) => {
        const onProgress = (move: MoveStatus): void =>
          io.progress(`${move.phase}: ${describeCopied(move)}`)
        await fleet.move(database, cluster, { ...options, signal, onProgress })
        const text = `${database} ${options.wait ? 'is in' : 'moves to'} ${cluster}`
        return [{ database, cluster, done: options.wait }, text]
      }),
    )
  parent
    .command('cancel')
    .description('cancels the moves of a database, whoever has begun them')
    .argument('<NAME>', 'the database', databaseName)
    .action((database) =>
      run(async (fleet) => {
        await fleet.cancelMove(database, { signal })
        const { cluster } = await fleet.locate(database, { signal })
        return [{ database, cluster }, `${database} stays in ${cluster}`]
      }),
    )
  parent
    .command('replace')
    .summary('lets recovered, restored or empty nodes take the place of a cluster')
    .description(`Lets nodes that are recovered, restored, empty, on older disks or at new addresses
take the place of a cluster. Until then they are fenced, and serve nothing. This accepts the loss of
the writes that they lack, and is refused while a node of the former cluster answers. If several
clusters are replaced, begin with the home. The command then shows the status of the fleet, with
what is left to do.`)
    .argument('<CLUSTER>', 'its name')
    .option(
      '--at <LIST>',
      'the addresses of the new nodes (default: those of --connect if they have this name, or else the former ones)',
      commaSeparated,
    )
    .action((cluster, { at: addresses }) =>
      run(async (fleet) => {
        io.progress('comparing the databases of all clusters')
        const overview = await fleet.replace(cluster, { addresses, signal })
        return [overview, describeOverview(overview)]
      }),
    )
  parent
    .command('dissolve')
    .summary('makes the last cluster of a fleet a plain cluster')
    .description(`Makes the home a plain cluster again. First drain all other clusters, and restart
the nodes of the home one at a time without the options of the fleet.`)
    .action(() =>
      run(async (fleet) => {
        await fleet.dissolve({ signal })
        return [{ done: true }, 'the cluster is no longer a part of a fleet']
      }),
    )
  parent
    .command('drain')
    .summary('moves all databases away from a cluster')
    .description(`Moves all databases away from a cluster, and exits when its nodes may stop for
good, which is at least a minute after the last move. The drain goes on after SIGINT, until
'quorumlite fleet undrain'. The first cluster has the directory of the fleet, and has to keep running.`)
    .argument('<CLUSTER>', 'its name')
    .option('--no-wait', 'exits when the drain has begun')
    .action((cluster, { wait }) =>
      run(async (fleet) => {
        const onProgress = ({ databases, obstacles }: DrainProgress): void => {
          const left = [`${counted(databases, 'database')} left`, ...obstacles].join('; ')
          io.progress(databases > 0 ? printable(left) : 'empty; waiting for the last clients')
        }
        await fleet.drain(cluster, { wait, signal, onProgress })
        return [{ cluster, done: wait }, `${cluster} is ${wait ? 'drained' : 'draining'}`]
      }),
    )
  parent
    .command('undrain')
    .description('lets a draining or drained cluster accept databases again')
    .argument('<CLUSTER>', 'its name')
    .action((cluster) =>
      run(async (fleet) => {
        await fleet.undrain(cluster, { signal })
        return [{ cluster, done: true }, `${cluster} accepts databases again`]
      }),
    )
  parent
    .command('global')
    .description('mirrors a database in every cluster, so that any read can attach it')
    .argument('<NAME>', 'the database', databaseName)
    .option('--off', 'drops the mirrors again')
    .action((database, { off }) =>
      run(async (fleet) => {
        await fleet.setGlobal(database, !off, { signal })
        return [{ database, global: !off }, `${database} is ${off ? 'not ' : ''}global`]
      }),
    )
  parent
    .command('policy')
    .description('sets whether the balancer moves databases')
    .argument('<BALANCE>', "auto; suggest, which only fills 'plan'; or off", oneOf(BALANCES))
    .action((balance) =>
      run(async (fleet) => {
        await fleet.setPolicy({ balance }, { signal })
        return [{ balance }, `balance: ${balance}`]
      }),
    )
}

function describeOverview({ clusters, moves, balance, globals, problems }: FleetOverview): string {
  const percent = (share: number): string => `${Math.round(100 * share)} %`
  const rows = clusters.map(({ name, state, usage, addresses }) => [
    name,
    usage || state === 'drained' ? state : 'no answer',
    usage?.databases ?? null,
    usage ? describeBytes(usage.bytes) : null,
    ...(['fill', 'disk', 'busy'] as const).map((part) => (usage ? percent(usage[part]) : null)),
    addresses[0]?.split('/p2p/')[0] ?? '',
  ])
  const moveRows = moves.map((move) => {
    const { database, from, to, phase, reason } = move
    return [database, from, to, phase, describeCopied(move), reason]
  })
  const verdict = problems.length === 0 ? 'no problems' : counted(problems.length, 'problem')
  return [
    [`${counted(clusters.length, 'cluster')}, ${verdict}`, ...problems.map(toWarning)].join('\n'),
    table(['cluster', 'state', 'databases', 'size', 'fill', 'disk', 'busy', 'address'], rows),
    ...(moves.length > 0 ? [table([...MOVE_COLUMNS, 'phase', 'copied', 'reason'], moveRows)] : []),
    `balance: ${balance}; global databases: ${globals.join(', ') || 'none'}`,
  ].join('\n\n')
}

const MOVE_COLUMNS = ['database', 'from', 'to']

function describePlan({ moves, obstacles }: FleetPlan): string {
  const rows = moves.map(({ database, from, to, reason }) => [database, from, to, reason])
  const planned = moves.length > 0 ? table([...MOVE_COLUMNS, 'reason'], rows) : 'nothing to move'
  return [planned, ...obstacles.map(toWarning)].join('\n')
}

function describeCopied({ bytes, bytesTotal }: MoveStatus): string {
  return `${describeBytes(bytes)} of ${describeBytes(bytesTotal)}`
}

function toWarning(sentence: string): string {
  return `! ${printable(sentence)}`
}
