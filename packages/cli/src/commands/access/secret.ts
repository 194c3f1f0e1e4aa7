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
    .description(`Generates a cluster secret from 32 random bytes and writes it to FILE with mode
600, or prints it if FILE is omitted. An existing file is never overwritten. Nodes and clients
accept only generated secrets, because a passphrase could be guessed.

To rotate the secret, run this command with --add, then copy FILE to every node and to every client
that uses the secret. Once 'quorumlite status -v' shows the new fingerprint on all nodes, wait a
minute, remove the old secret with --retire, and distribute FILE again. No restart is required.`)
    .argument('[FILE]')
    .option('--add', 'append a new secret to FILE')
    .option('--retire <FINGERPRINT>', 'remove a secret from FILE')
    .option(
      '--list',
      'print the fingerprints of the secrets in FILE, oldest first (--add and --retire also print them)',
    )
    .option('--json', 'print the fingerprints as one line of JSON')
    .action(async (file, options) => {
      const [action, another] = ['add', 'retire', 'list'].filter((name) => name in options)
      if (another) throw usage(`--${action} cannot be combined with --${another}`)
      if (!action) {
        if (options.json) throw usage('--json requires --add, --retire or --list')
        if (file === undefined) io.out(generateSecret())
        else await createSecretFile(file)
        return
      }
      if (file === undefined) throw usage(`--${action} requires a FILE argument`)
      if (action === 'add') await addSecret(file)
      if (options.retire !== undefined) await retireSecret(file, options.retire)
      const { fingerprints } = await openSecretRing({ file })
      io.out(options.json ? toJson({ fingerprints }) : fingerprints.join('\n'))
    })
}
