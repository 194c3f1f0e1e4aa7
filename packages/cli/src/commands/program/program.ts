import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Command } from '@commander-js/extra-typings'
import type { Client } from '@quorumlite/client'
import {
  exportDirectory,
  exportPastDirectory,
  moveProgram,
  readProgramStatus,
  restoreDirectory,
  RUN_DATABASE,
  runSideCommand,
  waitUntilServing,
} from '@quorumlite/run'
import { describeBytes, QuorumliteError } from '@quorumlite/wire'
import { openArchive } from 'quorumlite/archive'
import {
  keyFile,
  KEYS_HELP,
  type PointFlags,
  showProgress,
  withPointFlags,
} from '../../archive-flags.ts'
import { type CommandIo, type DefineCommand, usage } from '../../command-types.ts'
import {
  connectBy,
  type ConnectFlags,
  dataDirectoryOf,
  withConnection,
} from '../../connection-flags.ts'
import { appVersion, nodeReference } from '../../option-parsers.ts'
import { counted, printable, toJson } from '../../output.ts'
import { describeProgress } from '../../parse-size.ts'
import { describeProgram } from './describe-program.ts'

type PastFlags = PointFlags & { archive?: string; archiveKeys?: { readonly file: string } }

export const define: DefineCommand = (command, io, setExitCode) => {
  const parent = withConnection(command).description(
    "Manages a program started with 'quorumlite run'. See docs/guides/existing-application.md.",
  )
  const print = (result: unknown, text: string): void =>
    io.out(parent.opts().json ? toJson(result) : text)

  parent
    .command('status')
    .alias('list')
    .description(
      'show where the program is running, how long its responses are delayed, and its busiest files (default); exits with code 1 if there is a problem',
    )
    .action(async () => {
      await using client = await connectToProgram(parent.opts())
      const status = await readProgramStatus(client)
      const problems = status.problems.map((problem) => `! ${printable(problem)}\n`)
      print(status, problems.join('') + describeProgram(status))
      if (problems.length > 0) setExitCode(1)
    })

  parent
    .command('move')
    .description('stop the program gracefully and wait until it is serving on another machine')
    .argument(
      '[NODE]',
      'ID or name of the destination node (default: any secondary)',
      nodeReference,
    )
    .action(async (node) => {
      await using client = await connectToProgram(parent.opts())
      io.progress('waiting for the program to stop and restart')
      const primary = await moveProgram(client, node, io.signal)
      print(
        primary,
        `the program is running on node ${primary.nodeId} (${printable(primary.name)})`,
      )
    })

  parent
    .command('exec')
    .usage('[--data DIR] -- COMMAND...')
    .description(
      "run a command alongside the program on its machine, wait for the changes to be committed, and return the command's exit code; requires --data or $QUORUMLITE_DATA",
    )
    .argument('<COMMAND...>')
    .action(async (sideCommand) => {
      const data = dataDirectoryOf(parent.opts())
      if (!data) throw usage('--data DIR is required')
      setExitCode(await runSideCommand(data, sideCommand, io.signal))
    })

  withPastFlags(parent.command('export'))
    .description(
      "export a consistent snapshot of the program's directory, either its current state or a point in time from an archive",
    )
    .argument('<DIR>', 'directory to create, readable only by its owner')
    .action(async (directory, flags) => {
      const url = archiveOf(flags)
      await using client = url === undefined ? await connectToProgram(parent.opts()) : undefined
      const size = client
        ? await exportDirectory(client.database(RUN_DATABASE), directory, progressOf(io, 'writing'))
        : await exportPast(flags, directory, io)
      print({ directory, ...size }, `exported ${describeSize(size)} to ${directory}`)
    })

  withPastFlags(parent.command('restore'))
    .description(
      "replace the program's directory on all machines with DIR or an archived state, and restart the program; later writes are lost",
    )
    .option(
      '--app-version <VERSION>',
      'the version of the program that wrote the restored files; allows that version to run again after an upgrade',
      appVersion,
    )
    .option(
      '--force',
      'allow --app-version to be older than the version that has used the restored files',
    )
    .argument('[DIR]', 'directory to restore from; must not be in use by any program')
    .action(async (given, { appVersion: version, force, ...flags }) => {
      if ((given === undefined) === (archiveOf(flags) === undefined))
        throw usage('pass either DIR or --archive URL')
      if (force && version === undefined) throw usage('--force requires --app-version')
      await using client = await connectToProgram(parent.opts())
      const restore = (directory: string) =>
        restoreDirectory(client, directory, {
          ...progressOf(io, 'storing'),
          appVersion: version,
          force,
        })
      const { token, ...size } = await (given === undefined
        ? withPastDirectory(flags, io, restore)
        : restore(given))
      io.err(`restored ${describeSize(size)} to the cluster; waiting for the program to start`)
      const { nodeId, name } = await waitUntilServing(client, token, io.signal)
      print(
        { ...size, primary: nodeId },
        `the program is running with the restored files on node ${nodeId} (${printable(name)})`,
      )
    })
}

async function connectToProgram(flags: ConnectFlags): Promise<Client> {
  const client = await connectBy(flags)
  try {
    if ((await client.databases()).some(({ name }) => name === RUN_DATABASE)) return client
    throw new QuorumliteError('NOT_FOUND', 'no program is running on this cluster', {
      hint: `Start a program with 'quorumlite run'. If you connect with a token, it must have a role on the ${RUN_DATABASE} database.`,
    })
  } catch (error) {
    await client.close()
    throw error
  }
}

function withPastFlags(command: Command): Command<[], PastFlags> {
  return withPointFlags(
    command
      .option('--archive <URL>', "read the directory from the cluster's archive")
      .option('--archive-keys <FILE>', KEYS_HELP, keyFile),
  )
}

function archiveOf({ archive, ...others }: PastFlags): string | undefined {
  if (archive !== undefined || Object.keys(others).length === 0) return archive
  throw usage('reading a past state requires --archive URL')
}

async function exportPast(
  { archive: url = '', archiveKeys: keys, ...point }: PastFlags,
  directory: string,
  io: CommandIo,
) {
  const { describeMoment } = await import('@quorumlite/archive')
  const archive = await openArchive(url, { keys })
  const options = { ...point, ...showProgress(io), integers: 'mixed' } as const
  using past = await archive.open(RUN_DATABASE, options)
  io.err(`reading the directory as of ${describeMoment(past.state)}`)
  return await exportPastDirectory(past, directory, progressOf(io, 'writing'))
}

async function withPastDirectory<Result>(
  flags: PastFlags,
  io: CommandIo,
  use: (directory: string) => Promise<Result>,
): Promise<Result> {
  const scratch = await mkdtemp(join(tmpdir(), 'quorumlite-past-'))
  try {
    await exportPast(flags, join(scratch, 'files'), io)
    return await use(join(scratch, 'files'))
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}

function progressOf({ progress, signal }: CommandIo, phase: string) {
  const onProgress = (bytes: number, total: number): void =>
    progress(describeProgress(phase, bytes, total))
  return { signal, onProgress }
}

function describeSize({ files, bytes }: { files: number; bytes: number }): string {
  return `${counted(files, 'file')} (${describeBytes(bytes)})`
}
