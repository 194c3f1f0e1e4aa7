import {
  addSecret,
  createSecretFile,
  generateSecret,
  openSecretRing,
  retireSecret,
} from '@quorumlite/transport'
import { text, usage, type Command } from '../../command.ts'
import { toJson } from '../../output.ts'

export const secretCommand: Command = {
  name: 'secret',
  help: `Usage: quorumlite secret [FILE]
       quorumlite secret FILE (--add | --retire FINGERPRINT | --list)

Generates the secret of a new cluster from 32 random bytes. Writes it to FILE with mode 600, or prints it. An existing file is never replaced.

Nodes and clients accept only generated secrets, because a chosen phrase could be guessed.

To rotate the secret: --add, and copy FILE to all nodes and to the clients that use it. When 'quorumlite status' shows the new
fingerprint for every node, wait a minute, --retire the old one, and copy FILE again. Nothing has to be restarted.

      --add                appends a new secret to FILE
      --retire FINGERPRINT removes a secret from FILE
      --list               prints the fingerprints of FILE, the oldest first, as --add and --retire do
      --json               prints them as one line of JSON
  -h, --help               this text`,
  options: {
    add: { type: 'boolean' },
    retire: { type: 'string' },
    list: { type: 'boolean' },
    json: { type: 'boolean' },
    help: { type: 'boolean', short: 'h' },
  },
  async run({ positionals, options, io }) {
    const [file, ...others] = positionals
    if (others.length > 0) throw usage('more than one FILE is given', 'secret')
    const [action, another] = ['add', 'retire', 'list'].filter((name) => name in options)
    if (another) throw usage(`--${action} cannot be combined with --${another}`, 'secret')
    if (!action) {
      if (file === undefined) io.out(generateSecret())
      else await createSecretFile(file)
      return 0
    }
    if (file === undefined) throw usage(`--${action} needs a FILE`, 'secret')
    if (action === 'add') await addSecret(file)
    if (action === 'retire') await retireSecret(file, text(options, 'retire')!)
    const { fingerprints } = await openSecretRing({ file })
    io.out(options['json'] ? toJson({ fingerprints }) : fingerprints.join('\n'))
    return 0
  },
}
