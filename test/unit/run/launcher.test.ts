// @module-tag linux

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, closeSync, openSync, readdirSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { findAccount } from '../../../packages/extensions/run/src/program/account.ts'
import {
  type Launcher,
  type LauncherOptions,
  startLauncher,
} from '../../../packages/extensions/run/src/program/launcher.ts'
import { readText } from '../../../packages/extensions/run/src/program/proc.ts'

/** Notes the ids of the command, its child, and two daemons that each lack one form of the mark. */
const FAMILY = `sleep 100 &
  daemon=$(env -i setsid sh -c 'echo $$; exec sleep 100 >&-' &)
  unlimited=$(ulimit -m unlimited; setsid sh -c 'echo $$; exec sleep 100 >&-' &)
  echo $$ $! $daemon $unlimited > "$NOTES"; wait`
/** Notes its id, and then each signal. */
const SERVER = `trap 'echo TERM >> "$NOTES"; exit' TERM; trap 'echo HUP >> "$NOTES"' HUP
  sleep 100 & echo $$ > "$NOTES"; wait; wait`
const NEVER_MS = 1e9

let notes: string

beforeEach(() => {
  const directory = makeDirectory('launcher')
  chmodSync(directory, 0o777)
  notes = join(directory, 'notes')
  return () => removeDirectory(directory)
})

const statusOf = (pid: number, field: string): string | undefined =>
  new RegExp(`^${field}:(.*)`, 'm').exec(readText(`/proc/${pid}/status`))?.[1]?.trim()
const parentOf = (pid: number): number => Number(statusOf(pid, 'PPid'))
const isRunning = (pid: number): boolean => /^[^ZX]/.test(statusOf(pid, 'State') ?? '')
const isPaused = (pid: number): boolean => statusOf(pid, 'State') === 'T (stopped)'
const variablesOf = (pid: number): string[] => readText(`/proc/${pid}/environ`).split('\0')
const notedSignals = (): string[] => readText(notes).match(/[A-Z]+/g) ?? []

async function notedPids(): Promise<[number, ...number[]]> {
  await expect.poll(() => readText(notes), { interval: 5 }).toContain('\n')
  return readText(notes).split(' ').map(Number) as [number, ...number[]]
}

async function launch(script: string, options: Partial<LauncherOptions> = {}): Promise<Launcher> {
  const environment = { PATH: process.env['PATH'], NOTES: notes, SERVER, ...options.environment }
  const command = ['sh', '-c', script]
  const launcher = await startLauncher({ command, account: undefined, ...options, environment })
  onTestFinished(() => launcher.close())
  return launcher
}

describe('a program', () => {
  test('is paused, resumed and killed with all its processes, and without others', async () => {
    const other = await (await launch('exec sleep 100')).start()
    const program = await (await launch(FAMILY)).start()
    const pids = await notedPids()
    await expect.poll(() => new Set(program.pids())).toEqual(new Set(pids))
    program.pause()
    await expect.poll(() => pids.filter(isPaused)).toEqual(pids)
    program.resume()
    expect(pids.filter(isPaused)).toEqual([])
    await program.kill()
    expect(pids.filter(isRunning)).toEqual([])
    expect(await program.exited).toEqual({ code: null, signal: 'SIGKILL' })
    expect(other.pids()).toHaveLength(1)
  })

  test('is found after it has lost its limits and its variable', async () => {
    const launcher = await launch(`ulimit -m unlimited; unset SUPERVISED_PROGRAM
      exec sh -c 'setsid sh -c "$SERVER"; :'`)
    await launcher.start()
    const [pid] = await notedPids()
    await launcher.close()
    expect(isRunning(pid)).toBe(false)
    await expect(launcher.start()).rejects.toMatchObject({ code: 'CLOSED' })
  })

  test('starts again without the rest of its last run, whose object has no effect then', async () => {
    const launcher = await launch('sleep 100 & echo $! > "$NOTES"; exit 7')
    const first = await launcher.start()
    expect(await first.exited).toEqual({ code: 7, signal: null })
    const [leftOver] = await notedPids()
    await (
      await launcher.start()
    ).exited
    expect(isRunning(leftOver)).toBe(false)
    await first.stop(0)
    expect((await notedPids()).filter(isRunning)).toHaveLength(1)
  })

  test('gets SIGTERM behind a shell, also while it is paused', async () => {
    const program = await (await launch('sh -c "$SERVER"; :')).start()
    await notedPids()
    program.pause()
    await program.stop(NEVER_MS)
    expect(notedSignals()).toEqual(['TERM'])
  })

  test('may stop its children in its own way', async () => {
    const script = `trap 'kill -USR1 $!; wait $!; exit $?' TERM; sleep 100 & echo $! > "$NOTES"; wait`
    const program = await (await launch(`exec 2>&-; ${script}`)).start()
    const [child] = await notedPids()
    await expect.poll(() => statusOf(child, 'Name')).toBe('sleep')
    await program.stop(NEVER_MS)
    expect(await program.exited).toEqual({ code: 128 + 10, signal: null })
  })

  test('is killed if it ignores SIGTERM', async () => {
    const program = await (await launch(`trap '' TERM; ${FAMILY}`)).start()
    const pids = await notedPids()
    await program.stop(20)
    expect(pids.filter(isRunning)).toEqual([])
  })

  test('gets the signals that are passed on, and outlasts those to its launcher', async () => {
    const program = await (await launch(SERVER)).start()
    const launcherPid = parentOf((await notedPids())[0])
    const group = parentOf(launcherPid)
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.kill(-group, signal)
    program.signal('SIGHUP')
    await expect.poll(notedSignals).toEqual(['HUP'])
    await program.stop(NEVER_MS)
    expect(await program.exited).toMatchObject({ signal: null })
  })

  test('gets NODE_OPTIONS, but no variable of the cluster or the launcher', async () => {
    const environment = { QUORUMLITE_SECRET: 's', NODE_CHANNEL_FD: '3', NODE_OPTIONS: '-r missing' }
    await (await launch(SERVER, { environment })).start()
    const [pid] = await notedPids()
    const names = variablesOf(pid).map((it) => it.split('=')[0])
    // Node passes the variable for coverage to each child.
    const given = names.filter((name) => name && name !== 'NODE_V8_COVERAGE')
    expect(given).toEqual(['PATH', 'NOTES', 'SERVER', 'NODE_OPTIONS', 'SUPERVISED_PROGRAM'])
    expect(variablesOf(parentOf(pid))).not.toContain('QUORUMLITE_SECRET=s')
    expect(readlinkSync(`/proc/${pid}/cwd`)).toBe(process.cwd())
  })

  test.each(['no-such-command', '/etc/passwd', ''])('is refused if it is "%s"', async (file) => {
    const launcher = await launch('', { command: [file] })
    await expect(launcher.start()).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    await expect(launcher.start()).rejects.toThrow(`cannot start the command "${file}"`)
  })

  test.runIf(process.getuid?.() === 0)('runs as another user', async () => {
    const account = findAccount('nobody')
    expect(findAccount(String(account.uid))).toEqual(account)
    expect(findAccount('4321:77')).toEqual({ name: '4321', uid: 4321, gid: 77, home: '/' })
    const groups = process.getgroups?.() ?? []
    process.setgroups?.([0, 4])
    onTestFinished(() => process.setgroups?.(groups))
    await (
      await launch(`echo $(id -u) $(id -G) $HOME $USER $LOGNAME > "$NOTES"`, { account })
    ).start()
    const expected = `${account.uid} ${account.gid} ${account.home} nobody nobody\n`
    await expect.poll(() => readText(notes)).toBe(expected)
  })

  test('cannot run as an unknown user', () => {
    expect(() => findAccount('no-such-user')).toThrow('does not exist on this machine')
    expect(() => findAccount('9999999999:1')).toThrow('not permitted to switch')
  })

  test.each(['launcher', 'guard', 'both'])(
    'is dead when the loss of %s is reported',
    async (who) => {
      const launcher = await launch(FAMILY)
      const program = await launcher.start()
      const pids = await notedPids()
      const [own, guard] = [parentOf(pids[0]), parentOf(parentOf(pids[0]))]
      process.kill(Number({ launcher: own, guard, both: -guard }[who]), 'SIGKILL')
      expect(await launcher.failed).toMatchObject({ code: 'CLOSED' })
      expect(pids.filter(isRunning)).toEqual([])
      expect(await program.exited).toEqual({ code: null, signal: 'SIGKILL' })
      await expect.poll(() => isRunning(own)).toBe(false)
    },
  )

  test.each([[[]], [['launcher']], [['guard']]] as const)(
    'has no file of the supervisor, and ends with its group and %j while it is paused',
    async (others) => {
      const file = openSync(import.meta.filename, 'r')
      const supervisor = fork(
        join(import.meta.dirname, 'support/supervisor.js'),
        ['sh', '-c', FAMILY],
        {
          detached: true,
          execArgv: [],
          env: { ...process.env, NOTES: notes },
          // Node leaves an inherited descriptor without close-on-exec if it is high and follows a gap.
          stdio: ['pipe', 'ignore', 'ignore', 'ipc', ...Array<'ignore'>(60).fill('ignore'), file],
        },
      )
      closeSync(file)
      onTestFinished(() => void supervisor.kill('SIGKILL'))
      const pids = await notedPids()
      await expect.poll(() => readdirSync(`/proc/${pids[0]}/fd`)).toEqual(['0', '1', '2'])
      expect(readlinkSync(`/proc/${pids[0]}/fd/0`)).toBe('/dev/null')
      supervisor.send('pause')
      await once(supervisor, 'message')
      const chain = { launcher: parentOf(pids[0]), guard: parentOf(parentOf(pids[0])) }
      const victims = [-Number(supervisor.pid), ...others.map((name) => chain[name])]
      // All victims are stopped first, so that none reacts to the death of another.
      for (const signal of ['SIGSTOP', 'SIGKILL'])
        for (const pid of victims) process.kill(pid, signal)
      await expect.poll(() => [...pids, ...Object.values(chain)].filter(isRunning)).toEqual([])
    },
  )
})
