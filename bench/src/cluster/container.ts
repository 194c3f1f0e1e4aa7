// Limits processes as a container runtime does: with a cgroup for memory and CPU time.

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
  readonly #name = `quorumlite-bench-${process.pid}-${count++}`
  readonly #groups: string[] = []

  static isAvailable(): boolean {
    try {
      accessSync(parentOf('memory'), constants.W_OK)
      return true
    } catch {
      return false
    }
  }

  /** What is left out has no limit. */
  constructor({ memoryMib, cores }: { readonly memoryMib?: number; readonly cores?: number }) {
    if (memoryMib !== undefined) {
      const bytes = memoryMib * 2 ** 20
      if (IS_VERSION_2) this.#set('memory', { 'memory.max': bytes })
      else this.#set('memory', { 'memory.limit_in_bytes': bytes, 'memory.swappiness': 0 })
    }
    this.limitCores(cores)
  }

  /** Changes the limit of the CPU time, or lifts it. */
  limitCores(cores: number | undefined): void {
    const quotaUs = cores === undefined ? undefined : Math.round(cores * PERIOD_US)
    if (IS_VERSION_2) this.#set('cpu', { 'cpu.max': `${quotaUs ?? 'max'} ${PERIOD_US}` })
    else this.#set('cpu', { 'cpu.cfs_period_us': PERIOD_US, 'cpu.cfs_quota_us': quotaUs ?? -1 })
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

  #set(controller: string, settings: Record<string, number | string>): void {
    const group = join(parentOf(controller), this.#name)
    if (!this.#groups.includes(group)) {
      mkdirSync(group)
      this.#groups.push(group)
    }
    for (const [file, value] of Object.entries(settings))
      writeFileSync(join(group, file), String(value))
  }
}

/** In version 1, the group lies within that of this process, whose limits then still apply. */
function parentOf(controller: string): string {
  if (IS_VERSION_2) return ROOT
  const own = new RegExp(`^\\d+:(?:[^:]*,)?${controller}(?:,[^:]*)?:(.*)$`, 'm')
  return join(ROOT, controller, own.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '')
}
