// Secrets of the cluster. The handshake proves them without sending them.
//
// A stranger that answers at the address of a node receives a proof, and can test guesses against it offline. So only generated
// secrets are accepted. Their checksum tells them from chosen phrases and from damaged copies.

import { createHash } from 'node:crypto'
import { isUint8Array } from 'node:util/types'
import { QuorumliteError } from '@quorumlite/wire'
import { type Random, systemRandom } from '@quorumlite/runtime'
import { createPrivateFile, readPrivateFile } from './private-file.ts'

/** Lets people and secret scanners recognise a secret. */
const PREFIX = 'qls_'
const RANDOM_BYTES = 32
const CHECKSUM_BYTES = 4

/** Returns a new cluster secret: 32 random bytes as 52 characters that need no quotes in a shell or URL. */
export function generateSecret(random: Random = systemRandom): string {
  return formatSecret(random.bytes(RANDOM_BYTES))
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
export async function loadSecret(
  source: string | Uint8Array | { readonly file: string },
): Promise<Uint8Array> {
  if (typeof source === 'string' || isUint8Array(source)) return toKey(source, 'the secret')
  // An environment variable that is not set arrives here as undefined.
  if (typeof source?.file !== 'string') {
    throw new QuorumliteError('INVALID_ARGUMENT', 'the secret has to be text, bytes or { file }')
  }
  const bytes = await readPrivateFile(source.file)
  if (bytes === undefined) {
    throw new QuorumliteError('INVALID_ARGUMENT', `there is no secret file ${source.file}`, {
      hint: 'Copy it from a node of the cluster, with mode 600.',
    })
  }
  return toKey(bytes, `the secret in ${source.file}`)
}

function toKey(secret: string | Uint8Array, what: string): Uint8Array {
  const text = Buffer.from(secret).toString('utf8').trim()
  const bytes = Buffer.from(text.slice(PREFIX.length), 'base64url').subarray(0, RANDOM_BYTES)
  if (text !== formatSecret(bytes)) {
    const fault = text.startsWith(PREFIX) ? 'is incomplete or damaged' : 'is not a generated secret'
    throw new QuorumliteError('INVALID_ARGUMENT', `${what} ${fault}`, {
      hint: 'Copy it from a node of the cluster. For a new cluster, create one with `quorumlite secret`: a chosen phrase could be guessed.',
    })
  }
  return new TextEncoder().encode(text)
}

function formatSecret(bytes: Uint8Array): string {
  const checksum = createHash('sha256').update(bytes).digest().subarray(0, CHECKSUM_BYTES)
  return PREFIX + Buffer.concat([bytes, checksum]).toString('base64url')
}
