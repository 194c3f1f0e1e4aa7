import { createSecretFile, generateSecret } from '@quorumlite/transport'
import { usage, type Command } from '../../command.ts'

export const secretCommand: Command = {
  name: 'secret',
  help: `Usage: quorumlite secret [FILE]

Generates the secret of a new cluster from 32 random bytes. Writes it to FILE with mode 600, or prints it. An existing file is never replaced.

Nodes and clients accept only generated secrets, because a chosen phrase could be guessed.`,
  options: {},
  async run({ positionals, io }) {
    const [file, ...others] = positionals
    if (others.length > 0) throw usage('more than one FILE is given', 'secret')
    if (file === undefined) io.out(generateSecret())
    else await createSecretFile(file)
    return 0
  },
}
