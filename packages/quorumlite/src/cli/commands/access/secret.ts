import {
  addSecret,
  createSecretFile,
  generateSecret,
  openSecretRing,
  retireSecret,
} from '@quorumlite/transport'
import { usage, type DefineCommand } from '../../command-types.ts'
import { toJson } from '../../output.ts'

export const define: DefineCommand = (command, io) => {
  command
    .description(`Generates the secret of a new cluster from 32 random bytes. Writes it to FILE
with mode 600, or prints it. An existing file is never replaced.

Nodes and clients accept only generated secrets, because a chosen phrase could be guessed.

To rotate the secret: --add, and copy FILE to all nodes and to the clients that use it. When
'quorumlite status -v' shows the new fingerprint for all nodes, wait a minute, --retire the old one,
and copy FILE again. Nothing has to be restarted.`)
    .argument('[FILE]')
    .option('--add', 'appends a new secret to FILE')
    .option('--retire <FINGERPRINT>', 'removes a secret from FILE')
    .option('--list', 'prints the fingerprints of FILE, the oldest first, as --add and --retire do')
    .option('--json', 'prints them as one line of JSON')
    .action(async (file, options) => {
      const [action, another] = ['add', 'retire', 'list'].filter((name) => name in options)
      if (another) throw usage(`--${action} cannot be combined with --${another}`)
      if (!action) {
        if (file === undefined) io.out(generateSecret())
        else await createSecretFile(file)
        return
      }
      if (file === undefined) throw usage(`--${action} needs a FILE`)
      if (action === 'add') await addSecret(file)
      if (options.retire !== undefined) await retireSecret(file, options.retire)
      const { fingerprints } = await openSecretRing({ file })
      io.out(options.json ? toJson({ fingerprints }) : fingerprints.join('\n'))
    })
}
