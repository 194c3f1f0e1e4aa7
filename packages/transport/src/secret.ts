// Secrets of the cluster. The handshake proves them without sending them.

import { QuorumliteError } from '@quorumlite/wire'
import { type Random, systemRandom } from '@quorumlite/runtime'
import { generateKey, type KeyKind, type KeySource, loadKey } from './keys/generated-key.ts'
import { createPrivateFile } from './private-file.ts'

const SECRET: KeyKind = {
  prefix: 'qls_',
  name: 'secret',
  hint: 'Copy it from a node of the cluster, with mode 600. For a new cluster, create one with `quorumlite secret`: a chosen phrase could be guessed.',
}

/** Returns a new cluster secret: 32 random bytes as 52 characters that need no quotes in a shell or URL. */
export function generateSecret(random: Random = systemRandom): string {
  return generateKey(SECRET, random)
}

/**
 * Writes a new secret to `file` (mode 0600) and returns it.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the file exists: nodes may be using it.
 */
export async function createSecretFile(file: string): Promise<string> {
  const secret = generateSecret()
  if (!(await createPrivateFile(file, Buffer.from(`${secret}\n`)))) {
    throw new QuorumliteError('INVALID_ARGUMENT', `${file} exists already`, {
      hint: 'Remove it first if no node uses it any more.',
    })
  }
  return secret
}

/**
 * The key for the handshake from a secret as users give it: the text, its UTF-8 bytes, or a file that holds it.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if `generateSecret` did not make it, or the file is missing or open to others.
 * @example
 * const key = await loadSecret({ file: '/etc/service/cluster.secret' })
 */
export function loadSecret(source: KeySource): Promise<Uint8Array> {
  return loadKey(SECRET, source)
}
