// Cleans up the child processes and directories that remain when this process exits.

import { spawn, spawnSync } from 'node:child_process'
import type { Socket } from 'node:net'
import { constants } from 'node:os'
import { removeAllDirectories } from './temporary-directory.ts'

/**
 * A process that is killed runs no exit handler, so a watchdog shell cleans up after it. Each input
 * line lists all current targets as `SIGNAL:PID`, and the input ends when this process dies.
 * Windows needs no watchdog, because Node puts child processes in a job object that dies with it.
 */
const WATCHDOG = `while read -r line; do targets=$line; done
for target in $targets; do kill -s "\${target%:*}" -- "\${target#*:}"; done`

const targets = new Map<number, NodeJS.Signals>()
let watchdog: Socket | undefined

/**
 * Sends the signal to a process when this process exits or is killed.
 *
 * @param pid a process ID, or the negated ID of a process group
 * @returns a function that cancels this, which must be called once the process has exited
 */
export function killAtExit(pid: number, signal: NodeJS.Signals): () => void {
  if (targets.size === 0) process.prependListener('exit', killAll)
  targets.set(pid, signal)
  updateWatchdog()
  return () => {
    targets.delete(pid)
    updateWatchdog()
    if (targets.size === 0) process.off('exit', killAll)
  }
}

/**
 * Signals a process unless it has exited. Windows has no signals, and terminates it instead.
 *
 * @param pid a process ID, or the negated ID of a process group
 */
export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    if (pid > 0 || process.platform !== 'win32') process.kill(pid, signal)
    else spawnSync('taskkill', ['/pid', String(-pid), '/t', '/f'])
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

/** Deletes the remaining temporary directories on exit, even after Ctrl-C. For scripts. */
export function removeLeftoversAtExit(): void {
  process.once('exit', removeAllDirectories)
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    // By convention, this is the exit code of a process that was terminated by a signal.
    process.once(signal, () => process.exit(128 + constants.signals[signal]))
  }
}

function killAll(): void {
  for (const [pid, signal] of targets) sendSignal(pid, signal)
  // A second signal from the watchdog would interrupt a graceful shutdown.
  targets.clear()
  updateWatchdog()
}

function updateWatchdog(): void {
  if (process.platform === 'win32') return
  watchdog ??= startWatchdog()
  const list = Array.from(targets, ([pid, signal]) => `${signal.slice('SIG'.length)}:${pid}`)
  watchdog.write(`${list.join(' ')}\n`)
}

function startWatchdog(): Socket {
  // It is detached so that it survives a signal to our process group, such as Ctrl-C.
  const shell = spawn('/bin/sh', ['-c', WATCHDOG], {
    cwd: '/',
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  shell.unref()
  return (shell.stdin as Socket).unref()
}
