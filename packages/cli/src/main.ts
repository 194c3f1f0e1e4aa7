import { failOnShortWrites } from './output-errors.ts'
import { createProgressLine } from './progress-line.ts'
import { runCommand } from './run-command.ts'
import { printableLines } from './output.ts'

const progress = createProgressLine(process.stderr)

function print(stream: NodeJS.WriteStream, line: string): void {
  progress('')
  // Control characters are escaped, because rows, names and error messages come from other clients
  // and nodes.
  stream.write(`${printableLines(line)}\n`)
}

// Errors of standard error are ignored, because a node has to outlive the process that reads its
// log.
process.stderr.on('error', () => undefined)
failOnShortWrites(process.stdout)
const interrupted = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => interrupted.abort())
}
// A second SIGINT or SIGTERM ends the process. A closed terminal can send SIGHUP twice by itself.
process.on('SIGHUP', () => interrupted.abort())
process.exitCode = await runCommand(process.argv.slice(2), {
  out: (line) => print(process.stdout, line),
  err: (line) => print(process.stderr, line),
  progress,
  signal: interrupted.signal,
  streams: { input: process.stdin, output: process.stdout },
})
progress('')
