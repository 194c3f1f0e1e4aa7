// Parses the command line.

import { parseArgs } from 'node:util'
import { SYSTEM_NAMES, type SystemName } from './online/system-names.ts'
import { CIRCUMSTANCES_HELP, parseCircumstance, type Circumstance } from './peers/circumstances.ts'
import type { Suite } from './suite.ts'

/** An invalid command line. The message says what to type instead. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
}

export interface Arguments {
  readonly suite: Suite
  readonly seconds: number
  readonly warmUpSeconds: number
  readonly repeats: number
  /** The factor for data sizes and numbers of rounds. */
  readonly scale: number
  /** The directory of another build to compare with. */
  readonly base: string | undefined
  /** The round trip between all processes, or 0 for that of loopback. */
  readonly roundTripMs: number
  readonly only: string | undefined
  readonly json: string | undefined
  readonly svg: string | undefined
  /** For `peers`: the warehouses of the load that is derived from TPC-C. */
  readonly warehouses: number
  /** For `peers`: each of these gets a further cluster. */
  readonly circumstances: readonly Circumstance[]
  /** For `peers`: the names of the systems that are left out. */
  readonly without: readonly string[]
  /** For `online`: the systems to measure, if not the usual ones. */
  readonly systems: readonly SystemName[] | undefined
  /** For `online`: the directory that keeps the generated data between runs. */
  readonly keep: string | undefined
}

const DEFAULTS = { seconds: 10, warmUpSeconds: 10 }
const SECONDS_MAX = 3600
const REPEATS_MAX = 100
const SCALE_MAX = 100
const ROUND_TRIP_MS_MAX = 200
const WAREHOUSES_MAX = 100
const PEERS = ['PostgreSQL', 'etcd']

export function helpText(suites: readonly Suite[]): string {
  const list = suites.map(({ name, summary }) => `  ${name.padEnd(15)}${summary}`).join('\n')
  return `Usage: npm run bench -- SUITE [--seconds S] [--repeats R] [--only TEXT] [--json FILE]

Benchmarks quorumlite on this machine. Each measurement runs several times, and the run with the median throughput is reported.

Suites:

${list}

  --seconds S   duration of each measurement (default: 10; for peers and run: 1; for vectors: 3; for hostile: 15; for overload: 30)
  --warm-up S   warm-up time before each measurement (default: 10; for overload: 8; for peers: 3; for run: 5; for vectors: 1)
  --repeats R   number of runs per measurement (default: 3)
  --scale F     multiply the size of the data, and the number of failovers, by F (default: 1); peers uses --warehouses instead
  --base DIR    baseline checkout for peers, online, footprint and restart. Run 'npm ci && npm run build' in it first
  --round-trip MS  simulate this round-trip time; 1 is typical between availability zones. Requires Linux, root, cc and iproute2
  --only TEXT   run only measurements whose name contains TEXT, such as 'callers=64 '; use 'A|B' to match either
  --json FILE   also write the results, machine details and versions to FILE
  --svg FILE    write a chart of the results to FILE (peers suite only)
  --help        show this help

Options for the peers suite:

  --warehouses N  scale factor for the TPC-C-derived workload, and for the data used by data=N and read-ms=N (default: 4)
  --without A,B   skip PostgreSQL, etcd or both
  --with A,B      add a cluster for each listed condition, and compare it with a default cluster:

${CIRCUMSTANCES_HELP}

Options for the online suite:

  --systems A,B   any of ${SYSTEM_NAMES.join(', ')}
                  (default: quorumlite,PostgreSQL; with --base also quorumlite-idle,base-idle)
  --keep DIR      keep the generated data in DIR, and use it again in later runs

Exit codes: 0 for success, 1 if a measurement failed, 2 for invalid arguments.`
}

/**
 * Returns undefined for --help.
 * @throws UsageError
 */
export function parseArguments(
  args: readonly string[],
  suites: readonly Suite[],
): Arguments | undefined {
  const { values, positionals } = parse(args)
  if (values.help) return undefined
  const [name, ...rest] = positionals
  const names = suites.map((each) => each.name).join(', ')
  if (name === undefined) throw new UsageError(`no suite specified; available suites: ${names}`)
  const suite = suites.find((each) => each.name === name)
  if (!suite) throw new UsageError(`unknown suite '${name}'; available suites: ${names}`)
  if (rest.length > 0)
    throw new UsageError(`unexpected argument '${rest[0]}': run only one suite at a time`)
  if (values.only === '') throw new UsageError('--only requires a value')
  if (values.json === '') throw new UsageError('--json requires a file name')
  if (values.svg === '') throw new UsageError('--svg requires a file name')
  if (values.svg !== undefined && name !== 'peers')
    throw new UsageError('--svg requires the peers suite')
  for (const option of ['warehouses', 'with', 'without'] as const)
    if (option in values && name !== 'peers')
      throw new UsageError(`--${option} requires the peers suite`)
  for (const option of ['systems', 'keep'] as const)
    if (option in values && name !== 'online')
      throw new UsageError(`--${option} requires the online suite`)
  if (values.keep === '') throw new UsageError('--keep requires a directory')
  const { seconds, warmUpSeconds } = suite.defaults ?? DEFAULTS
  return {
    suite,
    seconds: positive('--seconds', values.seconds ?? String(seconds), SECONDS_MAX),
    warmUpSeconds: notNegative(
      '--warm-up',
      values['warm-up'] ?? String(warmUpSeconds),
      SECONDS_MAX,
    ),
    repeats: whole('--repeats', values.repeats, REPEATS_MAX),
    scale: positive('--scale', values.scale, SCALE_MAX),
    base: values.base,
    roundTripMs: notNegative('--round-trip', values['round-trip'], ROUND_TRIP_MS_MAX),
    only: values.only,
    json: values.json,
    svg: values.svg,
    warehouses: whole('--warehouses', values.warehouses ?? '4', WAREHOUSES_MAX),
    circumstances: itemsOf(values.with).map(circumstanceOf),
    without: itemsOf(values.without).map(peerOf),
    systems: values.systems && itemsOf(values.systems).map((it) => systemOf(it, values.base)),
    keep: values.keep,
  }
}

/** An option for a list may have commas, and may be repeated. */
function itemsOf(texts: readonly string[] = []): string[] {
  return [...new Set(texts.flatMap((text) => text.split(',')))]
}

function circumstanceOf(text: string): Circumstance {
  const circumstance = parseCircumstance(text)
  if (circumstance) return circumstance
  throw new UsageError(`unknown condition '${text}'; available conditions:\n${CIRCUMSTANCES_HELP}`)
}

function peerOf(text: string): string {
  const peer = PEERS.find((name) => name.toLowerCase() === text.toLowerCase())
  if (peer !== undefined) return peer
  throw new UsageError(`--without accepts ${PEERS.join(' and ')}, not '${text}'`)
}

function systemOf(text: string, base: string | undefined): SystemName {
  const system = SYSTEM_NAMES.find((name) => name.toLowerCase() === text.toLowerCase())
  if (!system) throw new UsageError(`--systems accepts ${SYSTEM_NAMES.join(', ')}, not '${text}'`)
  if (system.startsWith('base') && base === undefined)
    throw new UsageError(`--systems ${system} requires --base`)
  return system
}

interface Values {
  readonly seconds?: string | undefined
  readonly 'warm-up'?: string | undefined
  readonly repeats: string
  readonly scale: string
  readonly base?: string | undefined
  readonly 'round-trip': string
  readonly only?: string | undefined
  readonly json?: string | undefined
  readonly svg?: string | undefined
  readonly warehouses?: string | undefined
  readonly with?: string[] | undefined
  readonly without?: string[] | undefined
  readonly systems?: string[] | undefined
  readonly keep?: string | undefined
  readonly help?: boolean | undefined
}

function parse(args: readonly string[]): { values: Values; positionals: string[] } {
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: true,
      options: {
        seconds: { type: 'string' },
        'warm-up': { type: 'string' },
        repeats: { type: 'string', default: '3' },
        scale: { type: 'string', default: '1' },
        base: { type: 'string' },
        'round-trip': { type: 'string', default: '0' },
        only: { type: 'string' },
        json: { type: 'string' },
        svg: { type: 'string' },
        warehouses: { type: 'string' },
        with: { type: 'string', multiple: true },
        without: { type: 'string', multiple: true },
        systems: { type: 'string', multiple: true },
        keep: { type: 'string' },
        help: { type: 'boolean', short: 'h' },
      },
    })
  } catch (cause) {
    // Only the first sentence of Node's message: the rest is about positional arguments that begin
    // with a dash.
    throw new UsageError((cause as Error).message.split('. ')[0]!.replaceAll('\n', ' '), { cause })
  }
}

const DECIMAL = /^\d+(\.\d+)?$/

function notNegative(option: string, text: string, max: number): number {
  const value = DECIMAL.test(text) ? Number(text) : Number.NaN
  if (value <= max) return value
  throw new UsageError(`${option} must be a number from 0 to ${max}, not '${text}'`)
}

function positive(option: string, text: string, max: number): number {
  const value = DECIMAL.test(text) ? Number(text) : Number.NaN
  if (value > 0 && value <= max) return value
  throw new UsageError(`${option} must be a number above 0 and at most ${max}, not '${text}'`)
}

function whole(option: string, text: string, max: number): number {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN
  if (value >= 1 && value <= max) return value
  throw new UsageError(`${option} must be a whole number from 1 to ${max}, not '${text}'`)
}
