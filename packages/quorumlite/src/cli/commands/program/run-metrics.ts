import type { MetricRegistry } from '@quorumlite/node'
import { Monitor } from '@quorumlite/run'

/**
 * Returns the monitor of a supervisor, and registers its metrics.
 *
 * @param namesFiles whether labels may have the paths of files, since `/metrics` needs no login
 */
export function createMonitor(registry: MetricRegistry, namesFiles: boolean): Monitor {
  const waits = registry
    .histogram('run_output_wait_seconds', "How long the program's output waited for its snapshot.")
    .with()
  const pauses = registry
    .histogram('run_pause_seconds', 'How long the program was paused for a snapshot.')
    .with()
  const monitor = new Monitor({
    onWait: (durationMs) => waits.record(durationMs),
    onPause: (durationMs) => pauses.record(durationMs),
  })
  const gauges = [
    ['primary', '1 if this machine is the primary.', () => monitor.isPrimary],
    ['serving', '1 if the program serves on this machine.', () => monitor.state === 'serving'],
    [
      'secondary',
      '1 if this machine could become the primary.',
      () => monitor.state === 'secondary',
    ],
  ] as const
  for (const [name, help, read] of gauges) registry.gauge(`run_${name}`, help, () => Number(read()))
  const counters = [
    ['snapshots', 'snapshots', 'Committed snapshots.'],
    ['changed_bytes', 'changedBytes', 'Bytes of the blocks that were replicated.'],
    ['compared_bytes', 'comparedBytes', 'Bytes that were read to find those blocks.'],
    ['program_starts', 'programStarts', 'Starts of the program on this machine.'],
    ['missed_changes', 'missedChanges', 'Files that had changed without an event.'],
  ] as const
  for (const [name, count, help] of counters)
    registry.observedCounter(`run_${name}_total`, help, () => monitor.counts[count])
  if (namesFiles) {
    registry.gauge('run_file_bytes', 'Recent work for the busiest files.', () =>
      (monitor.report().activity?.busiestFiles ?? []).flatMap(
        ({ path, changedBytes, comparedBytes }) =>
          [
            [{ path, work: 'changed' }, changedBytes],
            [{ path, work: 'compared' }, comparedBytes],
          ] as const,
      ),
    )
  }
  return monitor
}
