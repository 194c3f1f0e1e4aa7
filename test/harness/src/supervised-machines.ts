// The ports, command lines and metrics of machines that run a program under `quorumlite run`.

import { freeAddresses } from 'quorumlite'
import { MAIN } from './command-line.ts'

/** All ports are on loopback. */
export interface MachinePorts {
  readonly node: number
  readonly gate: number
  readonly app: number
  readonly health: number
  /** If it is omitted, the supervisor uses its default. */
  readonly forward?: number
}

export interface SupervisedMachine {
  readonly ports: MachinePorts
  /** The ports of all machines, including this one. A single machine bootstraps its own cluster. */
  readonly peers: readonly MachinePorts[]
  readonly secretFile: string
  /** The program's directory, which the supervisor replicates. */
  readonly directory: string
  /** The node's data directory. */
  readonly dataDir: string
}

export async function freeMachinePorts(count: number): Promise<Required<MachinePorts>[]> {
  const free = (await freeAddresses(5 * count)).map((address) => Number(address.split(':')[1]))
  return Array.from({ length: count }, () => {
    const [node = 0, forward = 0, gate = 0, app = 0, health = 0] = free.splice(0, 5)
    return { node, forward, gate, app, health }
  })
}

export function nodeAddresses(machines: readonly MachinePorts[]): string[] {
  return machines.map(({ node }) => `127.0.0.1:${node}`)
}

/** Returns the script and arguments for `node` that run `program` under a supervisor. */
export function supervisorArguments(
  { ports, peers, secretFile, directory, dataDir }: SupervisedMachine,
  program: readonly string[],
  flags: readonly string[] = [],
  isRoot: boolean = process.geteuid?.() === 0,
): string[] {
  const { node, forward, gate, app, health } = ports
  return [
    [MAIN, 'run', '--dir', directory, '--data', dataDir, '--secret', secretFile],
    peers.length === 1 ? ['--bootstrap'] : ['--peers', nodeAddresses(peers).join()],
    ['--listen', `127.0.0.1:${node}`, '--health', `127.0.0.1:${health}`],
    ['--port', `127.0.0.1:${gate}`, '--app-port', `${app}`],
    forward === undefined ? [] : ['--forward-port', `${forward}`],
    isRoot ? ['--user', 'root'] : [],
    [...flags, '--', ...program],
  ].flat()
}

/** Returns the metric `quorumlite_run_NAME`, or NaN if the supervisor does not report it. */
export async function supervisorMetric({ health }: MachinePorts, name: string): Promise<number> {
  const text = await fetch(`http://127.0.0.1:${health}/metrics`)
    .then((response) => response.text())
    .catch(() => '')
  return Number(new RegExp(`^quorumlite_run_${name}(?:\\{.*\\})? (.*)`, 'm').exec(text)?.[1])
}
