// A wrong set-up is loud.
//
// @module-tag linux

import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory } from '@quorumlite/harness/temporary-directory'
import { describe, expect, test } from 'vitest'
import { FakeS3 } from '../../../support/fake-s3.ts'
import { serveS3 } from '../../../support/serve-s3.ts'
import { CAN_RUN, Deployment } from './support/deployment.ts'
import { createFiles, listFiles } from './support/files.ts'
import { canRunUnder, SERVICE, type StartOptions } from './support/machine.ts'

const HAS_PYTHON = spawnSync('python3', ['-V']).status === 0

const IS_ROOT = process.geteuid?.() === 0
const CAP_SYS_PTRACE = 1n << 19n
const capabilities = (): bigint =>
  BigInt(`0x${/^CapEff:\s*(\w+)/m.exec(fs.readFileSync('/proc/self/status', 'utf8'))?.[1]}`)
const MAY_TRACE = CAN_RUN && IS_ROOT && (capabilities() & CAP_SYS_PTRACE) !== 0n
const AS_NOBODY = { flags: ['--user', 'nobody'], env: { DRIVER: '' } }

/** Another user may not be allowed to read the repository, or the installation of Node. */
function copyService(deployment: Deployment) {
  const service = deployment.path('service.cjs')
  fs.chmodSync(deployment.path('.'), 0o755)
  fs.copyFileSync(SERVICE, service)
  fs.copyFileSync(process.execPath, deployment.path('node'))
  return { service, env: { PATH: `${deployment.path('.')}:${process.env['PATH']}` } }
}

/** Sets the first byte to the letter that is written to the FIFO `letters`, and answers there. */
const WRITE_ON_REQUEST = `os.mkfifo('../letters')
print('mapped', flush=True)
while True:
    mapping[0] = ord(open('../letters').read())
    open('../letters', 'w').close()`

/** Starts a service whose child process first changes `note` to 'First' through mmap. */
async function startWithMapping(ending: 'exit' | 'keep running') {
  const deployment = await Deployment.forTest(1)
  const [machine] = deployment.machines
  createFiles(machine.directory)
  const python = `import mmap, os
mapping = mmap.mmap(os.open('note', os.O_RDWR), 0)
mapping[0] = ord('F')
${ending === 'exit' ? '' : WRITE_ON_REQUEST}`
  const service = deployment.path('mapping.cjs')
  fs.writeFileSync(
    service,
    `require('node:child_process')
      .spawn('python3', ['-c', ${JSON.stringify(python)}], { cwd: process.argv[2] })
      .stdout.once('readable', () => require(${JSON.stringify(SERVICE)}))`,
  )
  await machine.start({ service }).serves()
  const readStored = async (): Promise<string> => {
    const copy = makeDirectory('copy', deployment.path('.'))
    await deployment.program('export', copy)
    return fs.readFileSync(join(copy, 'note'), 'utf8')
  }
  return { machine, readStored }
}

describe.runIf(CAN_RUN)('the set-up', () => {
  test('is refused with files of the node in the directory, also through a link', async () => {
    const deployment = await Deployment.forTest(1)
    const [machine] = deployment.machines
    fs.mkdirSync(machine.directory)
    fs.symlinkSync(machine.directory, deployment.path('link'))
    for (const flags of [
      ['--data', join(machine.directory, 'node')],
      ['--data', deployment.path('link/node')],
      ['--secret', join(machine.directory, 'secret')],
    ])
      await machine.start({ flags }).failsWith(`${flags.join(' ')} is inside --dir`)
    expect(fs.readdirSync(machine.directory)).toEqual([])
  })

  test('kills a program whose only database is behind a link, outside, or excluded', async () => {
    const deployment = await Deployment.forTest(1)
    const [machine] = deployment.machines
    const [link, outside] = [join(machine.directory, 'app.db'), deployment.path('outside.db')]
    fs.mkdirSync(machine.directory)
    fs.symlinkSync(outside, link)
    const expectKilled = async (options: StartOptions, reason: string): Promise<void> => {
      await machine
        .start(options)
        .logs(`${reason} and not replicated, and --dir contains no database`)
      expect(await machine.isReady()).toBe(false)
      expect(await machine.stop()).toBe(0)
    }
    const isOutside = `${outside}, which is outside ${machine.directory}`
    await expectKilled({}, isOutside)
    const flags = ['--exclude', '*.db']
    await expectKilled({ flags, env: { DATABASE: outside } }, isOutside)
    await expectKilled({ flags, env: { DATABASE: 'other.db' } }, 'which is excluded')
  })

  test('kills a program with a second database outside, unless that is declared', async () => {
    const deployment = await Deployment.forTest(1)
    const [machine] = deployment.machines
    const outside = deployment.path('outside')
    createFiles(machine.directory)
    createFiles(outside)
    const env = { DATABASE: join(outside, 'app.db') }
    await machine.start({ env, flags: ['--unreplicated', `${outside}/app`] }).logs('--unreplicated')
    expect(await machine.isReady()).toBe(false)
    expect(await machine.stop()).toBe(0)
    fs.symlinkSync(outside, deployment.path('link'))
    await machine.start({ env, flags: ['--unreplicated', deployment.path('link')] }).serves()
  })

  test.runIf(IS_ROOT)('is refused as root without --user', async () => {
    const [machine] = (await Deployment.forTest(1)).machines
    await machine.start({ asRoot: false }).failsWith('the program would run as root')
  })

  const WITHOUT_PTRACE = ['setpriv', '--bounding-set=-sys_ptrace']

  test.runIf(IS_ROOT && canRunUnder(WITHOUT_PTRACE))(
    'kills a program whose files it cannot inspect',
    async () => {
      const deployment = await Deployment.forTest(1, AS_NOBODY)
      const [machine] = deployment.machines
      await machine
        .start({ ...copyService(deployment), wrapper: WITHOUT_PTRACE })
        .logs('SYS_PTRACE')
      expect(await machine.isReady()).toBe(false)
    },
  )

  test('is refused if a link leads to an existing database, or to its directory', async () => {
    const deployment = await Deployment.forTest(1)
    const [machine] = deployment.machines
    const [link, outside] = [join(machine.directory, 'link'), deployment.path('outside')]
    const database = join(outside, 'app.db')
    createFiles(outside)
    fs.mkdirSync(machine.directory)
    for (const target of [database, outside]) {
      fs.symlinkSync(target, link)
      await machine.start().failsWith(`the symlink link points to the database ${database},`)
      fs.unlinkSync(link)
    }
    fs.symlinkSync(join(outside, 'uploads'), link)
    await machine.start().serves()
    expect(machine.log).toContain('the targets of these symlinks are not replicated: link')
  })

  test.runIf(HAS_PYTHON)('commits writes through mmap before the next response', async () => {
    const { machine, readStored } = await startWithMapping('keep running')
    expect(machine.log).toContain('the program writes to note through mmap')
    const letters = join(machine.directory, '../letters')
    for (const letter of 'abc') {
      const before = await machine.metric('changed_bytes_total')
      await fs.promises.writeFile(letters, letter)
      await fs.promises.readFile(letters)
      expect(await machine.request('/check')).toBe('ok')
      expect(await machine.metric('changed_bytes_total')).toBeGreaterThan(before)
    }
    expect(await readStored()).toBe('cirst')
  })

  test.runIf(HAS_PYTHON)('is reported if a file has changed without an event', async () => {
    const { machine, readStored } = await startWithMapping('exit')
    await machine.request('/check')
    expect(await readStored()).toBe('First')
    // The supervisor does not inspect a process that is not the program's.
    const script = `import mmap, os, sys
mapping = mmap.mmap(os.open('note', os.O_RDWR), 0); mapping[0] = ord('T'); sys.stdin.read()`
    await using _outsider = new Subprocess(['python3', '-c', script], {
      cwd: machine.directory,
      stdin: true,
    })
    // If the program starts slowly, only the second pass of the scrubber finds the change.
    await expect
      .poll(() => machine.log, { timeout: 180_000 })
      .toContain('note changed without a file system notification')
    expect(await machine.metric('missed_changes_total')).toBe(1)
    await expect.poll(readStored).toBe('Tirst')
  })

  test('is refused if another supervisor has the directory, or the port of the program', async () => {
    const [running] = await (await Deployment.forTest(1)).start()
    const [other] = (await Deployment.forTest(1)).machines
    await other
      .start({ flags: ['--dir', running.directory] })
      .failsWith('another supervisor is using')
    const flags = ['--app-port', String(running.ports.app)]
    await other.start({ flags }).logs('another process is listening')
    expect(await other.isReady()).toBe(false)
    expect(await running.request('/check')).toBe('ok')
  })

  test.runIf(MAY_TRACE)('with --user keeps the secret from the program', async () => {
    const deployment = await Deployment.forTest(1, AS_NOBODY)
    const [machine] = deployment.machines
    const { service, env } = copyService(deployment)
    createFiles(machine.directory)
    await machine.start({ service, env }).serves()
    await machine.request('/append/0/2')
    expect(await machine.request('/user')).not.toBe('0')
    for (const secret of [deployment.path('cluster.secret'), join(machine.dataDir, 'run.key')])
      await expect(machine.request(`/file/${encodeURIComponent(secret)}`)).rejects.toThrow('EACCES')

    await machine.kill()
    fs.rmSync(machine.directory, { recursive: true })
    await machine.start({ service, env }).serves()
    await machine.request('/append/0/3')
    expect(await machine.request('/list/0')).toBe('1,2,3')
  })

  test('is reported if the program daemonizes', async () => {
    const [machine] = (await Deployment.forTest(1, { env: { DAEMONIZES: '1' } })).machines
    await machine.start().logs('The program must not daemonize')
  })

  test("keeps the archive's credentials from the program, which can have its own", async () => {
    const s3 = new FakeS3()
    const { accessKeyId, secretAccessKey } = s3.options.credentials
    const env = {
      AWS_ACCESS_KEY_ID: accessKeyId,
      AWS_SECRET_ACCESS_KEY: secretAccessKey,
      QUORUMLITE_APP_ENV_AWS_ACCESS_KEY_ID: 'OWN',
    }
    const flags = ['--archive', await serveS3(s3.fetch)]
    const [machine] = await (await Deployment.forTest(1, { env, flags })).start()
    expect(await machine.request('/variable/AWS_ACCESS_KEY_ID')).toBe('OWN')
    expect(await machine.request('/variable/AWS_SECRET_ACCESS_KEY')).toBe('')
  })

  const AS_PID_1 = ['unshare', '--pid', '--mount-proc', '--kill-child']

  test.runIf(canRunUnder(AS_PID_1))('is reported if the supervisor is PID 1', async () => {
    const [machine] = (await Deployment.forTest(1, { wrapper: AS_PID_1 })).machines
    await machine.start().logs('Add an init process')
    await machine.serves()
  })

  test('follows the --exclude of the primary, and deletes nothing if the machines differ', async () => {
    const deployment = await Deployment.forTest(3)
    createFiles(deployment.machines[0].directory)
    const [first, excluding, third] = await deployment.start()
    await excluding.stop()
    await excluding.start({ flags: ['--exclude', 'uploads/'] }).logs('this machine is a secondary')
    await deployment.program('move', excluding.name)
    expect(excluding.log).toContain('changing the --exclude patterns from none')
    await first.request('/append/0/2')
    await deployment.program('export', deployment.path('without'))
    expect(listFiles(deployment.path('without'))).not.toContain('uploads/photo')

    await deployment.settled()
    await deployment.program('move', third.name)
    await deployment.program('export', deployment.path('with'))
    for (const directory of [deployment.path('with'), first.directory, excluding.directory])
      expect(listFiles(directory)).toContain('uploads/photo')
    expect(await first.request('/list/0')).toBe('1,2')
    for (const { log } of deployment.machines) expect(log).not.toContain('set-aside')
  })
})
