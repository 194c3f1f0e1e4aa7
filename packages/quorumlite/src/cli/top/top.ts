import { setTimeout } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import { CONNECT_HELP, CONNECT_OPTIONS, count, usage, type Command } from '../command.ts'
import { connectBy } from '../connection.ts'
import { toJson } from '../output.ts'
import { toFigures } from './node-figures.ts'
import { Screen } from './screen.ts'
import { renderView } from './top-view.ts'

const INTERVAL_MS_MIN = 100
const INTERVAL_MS_MAX = 3_600_000
/** A silent node delays each view by this time. */
const NODE_TIMEOUT_MS = 2_000

export const topCommand: Command = {
  name: 'top',
  help: `Usage: quorumlite top --connect ADDRESS... --secret FILE

Shows the load, latencies, queues, memory and slow statements of all nodes, live. q ends it.
Rates and latencies (99th percentiles) are those of the last interval. lag: committed entries that a node lacks.
queued: writes without an outcome. to apply: committed entries that reads do not see yet.
Without a terminal, or with --json, it measures one interval and prints it.
A node that does not answer within two seconds, or within a given --timeout-ms, is shown with the reason.

  -i, --interval-ms N      time between two views (default: 1000)
  -n, --count N            prints so many views, one below the other; 0: until it is interrupted
${CONNECT_HELP}`,
  options: {
    ...CONNECT_OPTIONS,
    'interval-ms': { type: 'string', short: 'i' },
    count: { type: 'string', short: 'n' },
  },
  async run({ options, io }) {
    const intervalMs = count(options, 'interval-ms', 1_000, 'top')
    if (intervalMs < INTERVAL_MS_MIN || intervalMs > INTERVAL_MS_MAX) {
      throw usage(`--interval-ms must be from ${INTERVAL_MS_MIN} to ${INTERVAL_MS_MAX}`, 'top')
    }
    const { streams } = io
    const isLive = streams?.output.isTTY && !options['json'] && options['count'] === undefined
    const views = count(options, 'count', isLive ? 0 : 1, 'top') || Infinity
    const quit = new AbortController()
    const signal = AbortSignal.any([io.signal, quit.signal])
    // For example, `head` has closed the pipe.
    streams?.output.on('error', () => quit.abort())
    await using client = await connectBy(options, 'top', undefined, io.signal)
    using screen = isLive ? new Screen(streams, () => quit.abort()) : undefined
    const cluster = clusterOf(client)
    const request = { signal, timeoutMs: count(options, 'timeout-ms', NODE_TIMEOUT_MS, 'top') }
    try {
      let before = await cluster.metrics(request)
      screen?.show(renderView(toFigures([], before), new Date()))
      for (let view = 0; view < views; view++) {
        await setTimeout(intervalMs, undefined, { signal })
        const now = await cluster.metrics(request)
        const [nodes, time] = [toFigures(before, now), new Date()]
        const lines = renderView(nodes, time)
        if (screen) screen.show(lines)
        else if (options['json']) io.out(toJson({ time, nodes }))
        else io.out(lines.map(({ text }) => `${text}\n`).join(''))
        before = now
      }
    } catch (error) {
      if (!signal.aborted) throw error
    }
    return 0
  },
}
