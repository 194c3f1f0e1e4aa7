import type { MetricRegistry } from '@quorumlite/node'
import { Monitor } from '@quorumlite/run'

/**
 * Returns the monitor of a supervisor, and registers its metrics.
 *
 * @param namesFiles whether labels may have the paths of files, since `/metrics` needs no login
 */
export function createMonitor(registry: MetricRegistry, namesFiles: boolean): Monitor {
  const waits = registry
    .histogram(
      'run_output_wait_seconds',
      "Time that the program's responses spent waiting for a snapshot to commit.",
    )
    .with()
  const pauses = registry
    .histogram('run_pause_seconds', 'Time that the program spent paused for a snapshot.')
    .with()
  const monitor = new Monitor({
    onWait: (durationMs) => waits.record(durationMs),
    onPause: (durationMs) => pauses.record(durationMs),
  })
  const gauges = [
    ['primary', '1 if this machine is the primary.', () => monitor.isPrimary],
    [
      'serving',
      '1 if the program is running on this machine, and passed its last health check.',
      () => monitor.state === 'serving',
    ],
    [
      'secondary',
      '1 if this machine is ready to become the primary.',
      () => monitor.state === 'secondary',
    ],
  ] as const
  for (const [name, help, read] of gauges) registry.gauge(`run_${name}`, help, () => Number(read()))
  const counters = [
    ['snapshots', 'snapshots', 'Number of snapshots committed.'],
    ['changed_bytes', 'changedBytes', 'Total size of the blocks replicated.'],
    ['compared_bytes', 'comparedBytes', 'Bytes read to find changed blocks.'],
    ['program_starts', 'programStarts', 'Number of times the program was started on this machine.'],
    [
      'missed_changes',
      'missedChanges',
      'Number of files that changed without a file system event.',
    ],
  ] as const
  for (const [name, count, help] of counters)
    registry.observedCounter(`run_${name}_total`, help, () => monitor.counts[count])
  if (namesFiles) {
    registry.gauge(
      'run_file_bytes',
      'Bytes recently changed and compared in the busiest files.',
      () =>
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
