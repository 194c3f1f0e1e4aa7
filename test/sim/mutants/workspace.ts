// Injects bugs into a copy of the packages, so that the repository is never changed.

import { spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { join, relative } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import type { LayerName } from '../layers.ts'
import { isC, type Mutant, type NamedTest, inject } from './mutant.ts'
import { runTest, type TestResult } from './run-test.ts'

export interface Verdict {
  readonly mutant: Mutant
  readonly outcome: 'killed' | 'survived' | 'does not compile' | 'its test does not pass without it'
  /** Number of seeds of the simulator up to the one that found the bug. */
  readonly seeds?: number
  /** The first error. */
  readonly reason: string
}

export interface Trial {
  readonly first: number
  readonly jobs: number
  /** No seed is started after so much real time. */
  readonly limitMs: number
}

/** Number of seeds for each bug, unless the time limit ends earlier. */
const SEEDS_MAX = {
  core: 100_000,
  'core-rollback': 100_000,
  leases: 20_000,
  pauses: 5_000,
  'pauses-control': 0,
  full: 1_500,
  formation: 1_500,
  transactions: 2_000,
  'page-cache': 2_000,
  online: 2_000,
  deployment: 1_500,
  recovery: 1_500,
  rollback: 2_000,
  'rollback-control': 2_000,
  fleet: 1_500,
}

const FOR_SIMULATOR = [
  'packages',
  'tsconfig.base.json',
  'package.json',
  'test/harness',
  'test/sim/dist',
]
const FOR_VITEST = ['test', 'vitest.config.ts']
/** With its caches, which spare the compilation of SQLite and of unchanged files. */
const FOR_NATIVE_TESTS = ['wasm']

export class MutantWorkspace implements Disposable {
  readonly #root: string
  readonly #copy: string
  readonly #copied = new Set<string>()
  /** The results of tests without a bug, by file and name. */
  readonly #baselines = new Map<string, TestResult>()

  /** `root` is a repository in which everything is built, including the simulator. */
  constructor(root: string) {
    this.#root = root
    this.#copy = makeDirectory('mutants')
    this.#add(FOR_SIMULATOR)
    this.#linkModules()
  }

  #add(paths: readonly string[]): void {
    const filter = (path: string): boolean => !path.endsWith('node_modules')
    for (const path of paths) {
      if (this.#copied.has(path)) continue
      this.#copied.add(path)
      cpSync(join(this.#root, path), join(this.#copy, path), { recursive: true, filter })
    }
  }

  /** Links third-party packages to those of the repository, and our own ones to the copy. */
  #linkModules(): void {
    const modules = join(this.#copy, 'node_modules')
    mkdirSync(join(modules, '@quorumlite'), { recursive: true })
    for (const name of readdirSync(join(this.#root, 'node_modules'))) {
      if (name === '@quorumlite' || name === 'quorumlite') continue
      symlinkSync(join(this.#root, 'node_modules', name), join(modules, name))
    }
    const scoped = readdirSync(join(this.#root, 'node_modules/@quorumlite'))
    for (const name of ['quorumlite', ...scoped.map((it) => `@quorumlite/${it}`)]) {
      const directory = relative(this.#root, realpathSync(join(this.#root, 'node_modules', name)))
      if (!directory.startsWith('packages') && name !== '@quorumlite/harness') continue
      const nested = join(this.#root, directory, 'node_modules')
      if (existsSync(nested)) symlinkSync(nested, join(this.#copy, directory, 'node_modules'))
      symlinkSync(join(this.#copy, directory), join(modules, name))
    }
  }

  async try(mutant: Mutant, trial: Trial): Promise<Verdict> {
    const { finder } = mutant
    try {
      if (typeof finder !== 'string') return this.#test(mutant, finder)
      using _injected = this.#inject(mutant)
      const compiled = this.#compile(mutant)
      if (compiled !== '') return { mutant, outcome: 'does not compile', reason: compiled }
      const { seeds, reason } = await this.#simulate(finder, trial)
      return { mutant, outcome: reason === '' ? 'survived' : 'killed', seeds, reason }
    } finally {
      this.#compile(mutant)
    }
  }

  /** A test that fails anyway would seem to find every bug. */
  #test(mutant: Mutant, test: NamedTest): Verdict {
    this.#add(isC(test.file) ? FOR_NATIVE_TESTS : FOR_VITEST)
    const key = `${test.file} ${test.name}`
    const baseline = this.#baselines.get(key) ?? runTest(this.#copy, test)
    this.#baselines.set(key, baseline)
    if (baseline.outcome !== 'passed')
      return { mutant, outcome: 'its test does not pass without it', reason: baseline.reason }
    using _injected = this.#inject(mutant)
    const compiled = this.#compile(mutant)
    if (compiled !== '') return { mutant, outcome: 'does not compile', reason: compiled }
    const { outcome, reason } = runTest(this.#copy, test)
    if (outcome === 'passed') return { mutant, outcome: 'survived', reason: '' }
    return { mutant, outcome: outcome === 'failed' ? 'killed' : 'does not compile', reason }
  }

  /** Disposing the result restores the sources. */
  #inject({ edits }: Mutant): Disposable {
    const sources = new Map(edits.map(({ file }) => [file, this.#read(file)]))
    for (const edit of edits) this.#write(edit.file, inject(this.#read(edit.file), edit))
    return { [Symbol.dispose]: () => sources.forEach((source, file) => this.#write(file, source)) }
  }

  #read(file: string): string {
    return readFileSync(join(this.#copy, file), 'utf8')
  }

  #write(file: string, source: string): void {
    const path = join(this.#copy, file)
    writeFileSync(path, source)
    // tsc skips a source that is not newer than its last build. The kernel dates a write by a coarse
    // clock, which can be behind the exact time that tsc has just recorded.
    const later = new Date(Date.now() + 1_000)
    utimesSync(path, later, later)
  }

  /** Returns the errors of the compiler, or an empty text. */
  #compile({ edits, finder, isInProcesses }: Mutant): string {
    // Other tests run from the sources.
    if (typeof finder !== 'string' && !isInProcesses) return ''
    const flags = isInProcesses ? ['--noCheck'] : []
    const directories = new Set(edits.map(({ file }) => file.slice(0, file.indexOf('/src/'))))
    const compiler = join(this.#root, 'node_modules/.bin/tsc')
    const { status, stdout } = spawnSync(compiler, ['-b', ...directories, ...flags], {
      cwd: this.#copy,
      encoding: 'utf8',
    })
    return status === 0 ? '' : stdout
  }

  async #simulate(layer: LayerName, trial: Trial): Promise<{ seeds: number; reason: string }> {
    const { first, jobs, limitMs } = trial
    const limit = Math.ceil(limitMs / 1000)
    const options = { layer, seeds: SEEDS_MAX[layer], seed: first, jobs, 'seconds-limit': limit }
    const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)])
    const command = ['test/sim/dist/sim/main.js', ...args, '--fail-fast']
    // The bug is only in the compiled modules, and not in the bundles of the entry points.
    const env = { ...process.env, NODE_OPTIONS: '--conditions=@quorumlite/modules' }
    const child = Subprocess.node(command, { cwd: this.#copy, env })
    await child.closed
    const [, reason = '', found] = /^FAILED: ([\w-]+ seed (\d+).*)$/m.exec(child.stderr) ?? []
    const [, run] = /: (\d+) seeds in /.exec(child.stdout) ?? []
    return { reason, seeds: found === undefined ? Number(run) : Number(found) - first + 1 }
  }

  [Symbol.dispose](): void {
    removeDirectory(this.#copy)
  }
}
