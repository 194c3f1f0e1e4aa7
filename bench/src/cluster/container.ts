// Limits processes as a container runtime does: with a cgroup for memory and processor time.

import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'

const ROOT = '/sys/fs/cgroup'
const PERIOD_US = 100_000
const IS_VERSION_2 = existsSync(join(ROOT, 'cgroup.controllers'))

let count = 0

export class Container {
  readonly #groups: string[] = []

  static isAvailable(): boolean {
    try {
      accessSync(parentOf('memory'), constants.W_OK)
      return true
    } catch {
      return false
    }
  }

  constructor({ memoryMib, cores }: { readonly memoryMib: number; readonly cores: number }) {
    const name = `quorumlite-bench-${process.pid}-${count++}`
    const bytes = memoryMib * 2 ** 20
    const quotaUs = cores * PERIOD_US
    const create = (controller: string, settings: Record<string, number | string>): void => {
      const group = join(parentOf(controller), name)
      mkdirSync(group)
      this.#groups.push(group)
      for (const [file, value] of Object.entries(settings))
        writeFileSync(join(group, file), String(value))
    }
    if (IS_VERSION_2) create('', { 'memory.max': bytes, 'cpu.max': `${quotaUs} ${PERIOD_US}` })
    else {
      create('memory', { 'memory.limit_in_bytes': bytes, 'memory.swappiness': 0 })
      create('cpu', { 'cpu.cfs_period_us': PERIOD_US, 'cpu.cfs_quota_us': quotaUs })
    }
  }

  /** A command that runs its arguments in the container. */
  get wrapper(): string[] {
    const enter = this.#groups.map((group) => `echo $$ > '${group}/cgroup.procs'`).join(' && ')
    return ['sh', '-c', `${enter} && exec "$@"`, 'sh']
  }

  /** To be called when its processes have ended. */
  remove(): void {
    for (const group of this.#groups.splice(0)) rmdirSync(group)
  }
}

/** In version 1, the group lies within that of this process, whose limits then still apply. */
function parentOf(controller: string): string {
  if (IS_VERSION_2) return ROOT
  const own = new RegExp(`^\\d+:(?:[^:]*,)?${controller}(?:,[^:]*)?:(.*)$`, 'm')
  return join(ROOT, controller, own.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '')
}
