// The launcher process. It starts the program on request, and kills it when the supervisor is gone.

import assert from 'node:assert'
import { spawn } from 'node:child_process'
import { closeSync } from 'node:fs'
import type { LauncherReport, StartRequest } from './launcher-messages.ts'
import { hasMark, MarkedProcesses } from './marked-processes.ts'
import { listNames, readText } from './proc.ts'

const O_CLOEXEC = 0o2000000

const pattern = process.env['MARK_PATTERN']
assert(pattern !== undefined && hasMark(process.pid, pattern), '/proc does not show RLIMIT_RSS')
const processes = new MarkedProcesses(pattern, process.ppid)

// systemd signals all processes of a service, but only the supervisor decides when the program ends.
// Without a listener, SIGUSR1 would open Node's inspector.
for (const signal of ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2']) {
  process.on(signal, () => {})
}
process.on('disconnect', () => void processes.kill())
process.on('message', start)
closeInheritedFiles()
report({ type: 'ready' })

/** Node sets close-on-exec on its own descriptors, but only on the low ones that it inherits. */
function closeInheritedFiles(): void {
  for (const descriptor of listNames('/proc/self/fd').map(Number)) {
    const [, flags] = /^flags:\s+(\d+)/m.exec(readText(`/proc/self/fdinfo/${descriptor}`)) ?? []
    if (descriptor <= 2 || flags === undefined) continue
    if ((Number.parseInt(flags, 8) & O_CLOEXEC) === 0) closeSync(descriptor)
  }
}

function start({ file, args, options }: StartRequest): void {
  try {
    const child = spawn(file, args, { ...options, stdio: 'inherit', detached: true })
    child.on('error', refuse)
    child.on('exit', (code, signal) => report({ type: 'exited', exit: { code, signal } }))
    if (child.pid !== undefined) report({ type: 'started', pid: child.pid })
  } catch (error) {
    refuse(error)
  }
}

function refuse(error: unknown): void {
  report({ type: 'refused', reason: (error as NodeJS.ErrnoException).code ?? String(error) })
}

function report(message: LauncherReport): void {
  // Sending fails only if the supervisor is gone, which 'disconnect' handles.
  process.send?.(message, undefined, {}, () => {})
}
