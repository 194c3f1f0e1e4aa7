// Follows docs/tutorial.md like a reader: it saves each file, runs each command in a shell, and
// compares what the command prints with the block of text that follows it.
//
// @module-tag posix

import { execFile, spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { MAIN } from '@quorumlite/harness/command-line'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { untilSucceeds } from '@quorumlite/harness/wait'
import { freeAddresses } from 'quorumlite'
import { expect, onTestFinished, test } from 'vitest'
import { ROOT } from '../architecture/sources.ts'
import { fencesOf } from './markdown.ts'

/** The ports of the three nodes and of their HTTP servers. They are replaced by free ones. */
const PORTS = ['4101', '4102', '4103', '3001', '3002', '3003']
const WAIT = { timeout: 120_000, interval: 250 }
const START = /^MACHINE=(\d) PORT=\d+ node server\.mjs$/
/** These commands only read. The page tells the reader to repeat them until they print its text. */
const REPEATED = /^npx quorumlite (status|sql --archive) /
/** The blocks that install packages are left out. test/consumers checks how to install. */
const INSTALLS = /^npm (ci|install)\b/m

/** The project of the reader, with a terminal for each machine and one for all other commands. */
class Project {
  readonly #directory: string
  readonly #services = new Map<string, Subprocess>()
  readonly #env = { ...process.env, no_proxy: '*' }

  constructor() {
    // The project lies within the repository, so that it finds the built packages.
    const cache = join(ROOT, 'node_modules/.cache')
    mkdirSync(cache, { recursive: true })
    this.#directory = makeDirectory('tutorial', cache)
  }

  save(code: string): void {
    const [, name] = /^\/\/ (\w+\.mjs)\n/.exec(code)!
    writeFileSync(join(this.#directory, name!), code)
  }

  async run(commands: string): Promise<string> {
    const script = commands.replaceAll('npx quorumlite', `node '${MAIN}'`)
    const options = { cwd: this.#directory, env: this.#env }
    return (await promisify(execFile)('bash', ['-ec', script], options)).stdout
  }

  /** Presses Ctrl-C in the terminal of the machine if its service runs, and starts it again. */
  async start(machine: string, command: string): Promise<void> {
    await this.#services.get(machine)?.stop('SIGINT')
    const options = { cwd: this.#directory, env: this.#env }
    const service = new Subprocess(['bash', '-c', `exec env ${command}`], options)
    this.#services.set(machine, service)
    await service.waitForOutput(new RegExp(`machine ${machine} is ready`))
  }

  async close(): Promise<void> {
    for (const service of this.#services.values()) await service.kill()
    removeDirectory(this.#directory)
  }
}

test.skipIf(spawnSync('curl', ['--version']).error)('the tutorial works step by step', async () => {
  const free = (await freeAddresses(PORTS.length)).map((address) => address.split(':')[1]!)
  const withFreePorts = (text: string): string =>
    text.replaceAll(/\b\d{4}\b/g, (number) => free[PORTS.indexOf(number)] ?? number)
  const fences = fencesOf('docs/tutorial.md').filter(({ code }) => !INSTALLS.test(code))
  const project = new Project()
  onTestFinished(() => project.close(), WAIT.timeout)

  async function runAndCompare(commands: string, shown: string, line: number): Promise<void> {
    const printed = await project.run(commands)
    // Three dots stand for output that the page leaves out.
    for (const part of shown.split('...'))
      expect(printed, `docs/tutorial.md:${line}`).toContain(part)
  }

  let comparisons = 0
  for (const [i, { language, line, code: written }] of fences.entries()) {
    expect(['mjs', 'sh', 'text', 'mermaid']).toContain(language)
    const code = withFreePorts(written)
    if (language === 'mjs') project.save(code)
    if (language !== 'sh') continue
    const shown = fences[i + 1]?.language === 'text' ? fences[i + 1]!.code : ''
    if (shown) comparisons++
    const machine = START.exec(code)?.[1]
    if (machine) await project.start(machine, code)
    else if (REPEATED.test(code)) await untilSucceeds(() => runAndCompare(code, shown, line), WAIT)
    else await runAndCompare(code, shown, line)
  }
  expect(comparisons).toBe(fences.filter(({ language }) => language === 'text').length)
  expect(comparisons).toBeGreaterThan(5)
})
