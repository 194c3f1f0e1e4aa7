// The commands `archive keys` and `archive decrypt`.

import type { Command } from '@commander-js/extra-typings'
import {
  addArchiveKey,
  decryptArchive,
  listArchiveKeys,
  retireArchiveKey,
  type RewriteProgress,
} from '@quorumlite/archive'
import { describeBytes } from '@quorumlite/wire'
import { keyFile, KEYS_HELP } from '../../archive-flags.ts'
import { usage, type CommandIo } from '../../command-types.ts'
import { counted, toJson } from '../../output.ts'

export function defineKeys(command: Command, io: CommandIo, isJson: () => boolean): void {
  command.summary('creates and rotates the keys of an encrypted archive')
    .description(`Manages the file with the keys of an encrypted archive. All its keys decrypt, and the
newest one encrypts. Use one file for each archive, and keep a copy away from the nodes: without it
nothing can be restored.

To rotate: add a key, copy FILE to all nodes and archivers, retire the old key, and copy FILE again.
Nothing has to be restarted. See docs/guides/archive-encryption.md.`)
  command
    .command('add')
    .description(
      'appends a new key to FILE, or creates FILE with mode 600; prints the id of the key',
    )
    .argument('<FILE>')
    .action(async (file) => {
      const id = await addArchiveKey(file)
      io.out(isJson() ? toJson({ id }) : id)
    })
  command
    .command('list')
    .description('prints the ids of the keys in FILE, the oldest first')
    .argument('<FILE>')
    .action(async (file) => {
      const keys = await listArchiveKeys({ file })
      io.out(isJson() ? toJson({ keys }) : keys.join('\n'))
    })
  command
    .command('retire')
    .summary('encrypts again what uses an old key, and removes that key from FILE')
    .description(`Encrypts every object at URL that uses the key ID again, with the newest key of FILE.
When none is left, it moves that key to FILE.retired-ID. Archivers and restores may run meanwhile, but
an archiver that lacks the newest key stops until it has it. After a failure, repeat the command.`)
    .argument('<FILE>')
    .argument('<ID>')
    .argument('<URL>')
    .action(async (file, id, url) => {
      const onProgress = (done: RewriteProgress): void =>
        io.progress(`encrypting: ${describe(done)}`)
      const result = await retireArchiveKey(url, id, {
        keys: { file },
        onProgress,
        signal: io.signal,
      })
      if (isJson()) return io.out(toJson(result))
      io.out(`Encrypted ${describe(result)} again. Copy ${file} to all nodes and archivers.`)
      io.out(`The old key is in ${result.retiredFile}, for earlier copies of the archive.`)
    })
}

export function defineDecrypt(command: Command, io: CommandIo, isJson: () => boolean): void {
  command
    .summary('writes a plain copy of an encrypted archive, which Litestream can read')
    .description(`Writes a plain copy of the encrypted archive at URL to the new or empty directory DIR.
The copy needs no keys. 'quorumlite archive list DIR --db NAME' shows the URL for Litestream.`)
    .usage('URL DIR --keys FILE [options]')
    .argument('<URL>')
    .argument('<DIR>')
    .option('--keys <FILE>', KEYS_HELP, keyFile)
    .action(async (url, directory, { keys }) => {
      if (!keys) throw usage('--keys FILE is missing')
      const onProgress = (done: RewriteProgress): void =>
        io.progress(`decrypting: ${describe(done)}`)
      const result = await decryptArchive(url, directory, { keys, onProgress, signal: io.signal })
      io.out(isJson() ? toJson(result) : `Decrypted ${describe(result)} to ${directory}.`)
    })
}

function describe({ objects, bytes }: RewriteProgress): string {
  return `${counted(objects, 'object')} (${describeBytes(bytes)})`
}
