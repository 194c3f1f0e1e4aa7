// Creates, stores, loads and rotates the secrets of the cluster. The handshake proves them without
// sending them.

import { createHash } from 'node:crypto'
import { QuorumliteError, SECRETS_MAX } from '@quorumlite/wire'
import { type Random, systemRandom } from '@quorumlite/runtime'
import { generateKey, type KeyKind, type KeySource, loadKeys } from './key-format.ts'
import { createPrivateFile, replacePrivateFile } from './private-file.ts'
import { isSecretOfRelease01 } from './release-0-1-secret.ts'

const SECRET: KeyKind = {
  prefix: 'qls_',
  name: 'secret',
  hint: 'Copy the secret file from a node in the cluster, and set its mode to 600. For a new cluster, generate a secret with `quorumlite secret`. Passphrases are not accepted because they can be guessed.',
  hasOldFormat: isSecretOfRelease01,
}

const FINGERPRINT_CHARS = 12

/**
 * Generates a new cluster secret: 32 random bytes, encoded as 52 characters that are safe to use in
 * a shell or URL without escaping.
 *
 * @example
 * await fs.promises.writeFile('cluster.secret', generateSecret(), { mode: 0o600, flag: 'wx' })
 */
export function generateSecret(): string {
  return generateSecretFrom(systemRandom)
}

/** As `generateSecret`, for simulations, whose randomness is seeded. */
export function generateSecretFrom(random: Random): string {
  return generateKey(SECRET, random)
}

/**
 * Writes a new secret to `file` (mode 0600) and returns it.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the file exists: nodes may be using it.
 */
export async function createSecretFile(file: string): Promise<string> {
  const secret = generateSecret()
  await storeSecrets(file, [Buffer.from(secret)])
  return secret
}

/**
 * As `createSecretFile`, for existing secrets. Invalid ones are refused before the file is created.
 */
export async function storeSecrets(file: string, keys: readonly Uint8Array[]): Promise<void> {
  const content = joinSecrets(keys)
  await loadSecrets(content)
  if (!(await createPrivateFile(file, content))) {
    throw new QuorumliteError('INVALID_ARGUMENT', `${file} already exists`, {
      hint: 'If the file is no longer used by any node, remove it and try again.',
    })
  }
}

/**
 * Atomically appends a new secret to `file`, and returns the secret's fingerprint. This is the
 * first step of a secret rotation.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the file cannot be read or replaced, or already
 * contains `SECRETS_MAX` secrets
 * @example
 * const fingerprint = await addSecret('cluster.secret')
 */
export async function addSecret(file: string): Promise<string> {
  const keys = await loadSecrets({ file })
  if (keys.length === SECRETS_MAX) throw tooMany()
  const key = Buffer.from(generateSecret())
  await replacePrivateFile(file, joinSecrets([...keys, key]))
  return fingerprintOf(key)
}

/**
 * Atomically removes a secret from `file`. This is the last step of a secret rotation.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the file cannot be read or replaced, does not contain
 * this secret, or contains no other secret
 * @example
 * // `quorumlite secret cluster.secret --list` prints the fingerprints.
 * await retireSecret('cluster.secret', oldFingerprint)
 */
export async function retireSecret(file: string, fingerprint: string): Promise<void> {
  const keys = await loadSecrets({ file })
  const others = keys.filter((key) => fingerprintOf(key) !== fingerprint)
  if (others.length === keys.length) {
    throw new QuorumliteError('INVALID_ARGUMENT', `${file} has no secret with this fingerprint`, {
      hint: `Fingerprints in this file: ${keys.map(fingerprintOf).join(', ')}.`,
    })
  }
  if (others.length === 0) {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `cannot retire ${fingerprint}: it is the only secret in ${file}`,
      {
        hint: 'Add another secret first, and distribute it to all nodes and clients.',
      },
    )
  }
  await replacePrivateFile(file, joinSecrets(others))
}

/** Returns a short hash that identifies a secret without revealing it. */
export function fingerprintOf(key: Uint8Array): string {
  const hash = createHash('sha256').update('quorumlite secret fingerprint').update(key)
  return hash.digest('hex').slice(0, FINGERPRINT_CHARS)
}

/** Like `loadSecrets`, but returns only the newest secret. */
export async function loadSecret(source: KeySource): Promise<Uint8Array> {
  return (await loadSecrets(source)).at(-1)!
}

/**
 * The keys for the handshake: at least one, the oldest first.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if `generateSecret` did not make one of them, or the
 * file is missing or open to others.
 * @example
 * const keys = await loadSecrets({ file: '/etc/service/cluster.secret' })
 */
export async function loadSecrets(source: KeySource): Promise<Uint8Array[]> {
  const keys = await loadKeys(SECRET, source)
  if (keys.length > SECRETS_MAX) throw tooMany()
  return keys
}

function joinSecrets(keys: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat(keys.flatMap((key) => [key, Buffer.from('\n')]))
}

function tooMany(): QuorumliteError {
  return new QuorumliteError(
    'INVALID_ARGUMENT',
    `at most ${SECRETS_MAX} secrets can be used at the same time`,
    {
      hint: 'Retire the secrets left over from earlier rotations.',
    },
  )
}
