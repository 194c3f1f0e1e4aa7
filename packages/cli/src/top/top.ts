import { setTimeout } from 'node:timers/promises'
import { clusterOf, type MemberMetrics, toFigures } from '@quorumlite/cluster'
import type { DefineCommand } from '../command-types.ts'
import { connectBy, withConnection } from '../connection-flags.ts'
import { durationFrom, integer } from '../option-parsers.ts'
import { toJson } from '../output.ts'
import { busiestBetween, sampleStatements } from './busiest-statements.ts'
import { Screen } from './screen.ts'
import { renderView } from './top-view.ts'

/** The time for a node's answer. A node that does not answer delays each view by this long. */
const NODE_TIMEOUT_MS = 2_000

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Shows a live view of every node's throughput, latency, queues, memory usage and
slow statements, and the statements that take the most time. Press q to quit. Rates, times and
latencies (99th percentile) are measured over the last interval.

  lag        committed entries that the node is missing
  queued     writes that have not completed yet
  to apply   committed entries that are not yet visible to reads

With --json, or if the output is not a terminal, the command measures one interval and prints the
result. If a node does not respond within two seconds, or within --timeout if specified, the
reason is shown.`)
    .option('-i, --interval <DURATION>', 'refresh interval (default: 1s)', durationFrom('100ms'))
    .option(
      '-n, --count <N>',
      'print this many reports in sequence; 0 repeats until interrupted',
      integer(0),
    )
    .action(async ({ interval: intervalMs = 1_000, ...options }) => {
      const { streams } = io
      const isLive = streams?.output.isTTY && !options.json && options.count === undefined
      const views = (options.count ?? (isLive ? 0 : 1)) || Infinity
      const quit = new AbortController()
      const signal = AbortSignal.any([io.signal, quit.signal])
      // The command ends if its output fails, for example because `head` has closed the pipe.
      streams?.output.on('error', () => quit.abort())
      await using client = await connectBy(options, { signal: io.signal })
      using screen = isLive ? new Screen(streams, () => quit.abort()) : undefined
      const cluster = clusterOf(client)
      const request = { signal, timeoutMs: options.timeout ?? NODE_TIMEOUT_MS }
      const sample = () =>
        Promise.all([cluster.metrics(request), sampleStatements(cluster, request)])
      try {
        let [before, statementsBefore] = await sample()
        screen?.show(renderView(toFigures([], before), new Date()))
        for (let view = 0; view < views; view++) {
          await setTimeout(intervalMs, undefined, { signal })
          const [now, statementsNow] = await sample()
          throwIfRefused(now)
          const [nodes, time] = [toFigures(before, now), new Date()]
          const statements = busiestBetween(statementsBefore, statementsNow)
          const lines = renderView(nodes, time, statements)
          if (screen) screen.show(lines)
          else if (options.json) io.out(toJson({ time, nodes, statements }))
          else io.out(lines.map(({ text }) => `${text}\n`).join(''))
          before = now
          statementsBefore = statementsNow
        }
      } catch (error) {
        if (!signal.aborted) throw error
      }
    })
}

/**
 * Throws if no node answers and some refuse this client, as after a restore of the cluster. No
 * later view would show more.
 */
function throwIfRefused(members: readonly MemberMetrics[]): void {
  const errors = members.flatMap((member) => member.error ?? [])
  const refusal = errors.find(
    ({ code }) => code === 'WRONG_CLUSTER' || code === 'AUTHENTICATION_FAILED',
  )
  if (refusal && errors.length === members.length) throw refusal
}
