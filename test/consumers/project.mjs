import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'

export const ROOT = join(import.meta.dirname, '../..')
const TIMEOUT_MS = 300_000
const ENVIRONMENT = {
  ...process.env,
  NO_COLOR: '1',
  DO_NOT_TRACK: '1',
  NEXT_TELEMETRY_DISABLED: '1',
  NUXT_TELEMETRY_DISABLED: '1',
  YARN_ENABLE_TELEMETRY: '0',
  // Yarn refuses to create a lockfile if CI is set.
  YARN_ENABLE_IMMUTABLE_INSTALLS: '0',
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
  npm_config_fund: 'false',
  npm_config_update_notifier: 'false',
}

/** A project in an empty directory, which depends only on the tarball of `quorumlite`. */
export class Project {
  constructor(directory, tarball) {
    this.directory = directory
    this.tarball = tarball
    mkdirSync(directory)
    this.run('npm init --yes')
    this.configure({
      name: 'service',
      type: 'module',
      dependencies: { quorumlite: `file:${tarball}` },
    })
    this.copy('shared')
  }

  /** Sets fields of package.json. */
  configure(fields) {
    this.write(
      'package.json',
      JSON.stringify({ ...JSON.parse(this.read('package.json')), ...fields }),
    )
  }

  /** Installs with npm, together with these tools. Returns npm's output. */
  install(...tools) {
    return this.run(`npm install ${tools.join(' ')}`)
  }

  /** Copies the files of a directory beside this file. */
  copy(fixture) {
    cpSync(join(import.meta.dirname, fixture), this.directory, { recursive: true })
  }

  /** Copies what a clone would have, with the changes that are not committed. */
  copyRepository(directory) {
    const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard']
    const files = execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).split('\0')
    for (const file of files.filter((each) => each && existsSync(join(ROOT, each)))) {
      cpSync(join(ROOT, file), join(this.directory, directory, file))
    }
  }

  read(file) {
    return readFileSync(join(this.directory, file), 'utf8')
  }

  write(file, text) {
    mkdirSync(dirname(join(this.directory, file)), { recursive: true })
    writeFileSync(join(this.directory, file), text)
  }

  /** Follows a section of the documentation: runs its commands, and writes each block that begins with a file name in a comment. */
  follow(page, heading) {
    for (const { language, code } of blocksOf(page, heading)) {
      if (language === 'sh') this.run(code)
      else this.write(/^\S+ (\S+)/.exec(code)[1], code)
    }
  }

  /** Runs a shell command that has to succeed. Returns both of its outputs. */
  run(command) {
    const { status, output } = this.#run(command)
    assert.ok(status === 0, `${command}\n${output}`)
    return output
  }

  /** Runs a shell command that has to fail with this message. */
  fails(command, message) {
    const { status, output } = this.#run(command)
    assert.ok(status !== 0 && message.test(output), `expected ${message} of ${command}\n${output}`)
  }

  /** Runs a server until `work` ends. `work` gets a function that waits for the next line of output that matches a pattern. */
  async serve(script, work) {
    const command = ['sh', '-c', `exec 2>&1; ${script}`]
    const child = new Subprocess(command, { cwd: this.directory, env: ENVIRONMENT, group: true })
    const timer = setTimeout(() => void child.kill(), TIMEOUT_MS)
    try {
      await work(async (pattern) => {
        for (;;) {
          const line = await child.nextLine()
          if (pattern.test(line)) return line
        }
      })
    } finally {
      clearTimeout(timer)
      await child.kill()
      await child.closed
    }
  }

  get #options() {
    return { cwd: this.directory, env: ENVIRONMENT, shell: true }
  }

  #run(command) {
    const options = { ...this.#options, encoding: 'utf8', timeout: TIMEOUT_MS }
    const { status, stdout, stderr, error } = spawnSync(command, options)
    const output = `${stdout}${stderr}`
    // A command that runs out of time has neither succeeded nor failed as expected.
    assert.ok(!error, `${error?.message}: ${command}\n${output}`)
    return { status, output }
  }
}

/** The code blocks of one section of a page. */
export function blocksOf(page, heading) {
  const sections = readFileSync(join(ROOT, page), 'utf8').split(/^## /m)
  const section = sections.find((each) => each.startsWith(`${heading}\n`)) ?? ''
  const blocks = [...section.matchAll(/^```(\w+)[^\n]*\n(.*?)^```$/gms)]
  assert.ok(blocks.length > 0, `${page} has no code under '${heading}'`)
  return blocks.map(([, language, code]) => ({ language, code }))
}
