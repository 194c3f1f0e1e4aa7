import { type InitiateOptions, loadToken, openSecretRing } from '@quorumlite/transport'
import { QuorumliteError } from '@quorumlite/wire'
import type { ConnectOptions } from '../api/options.ts'

/** Called before each handshake, because a file may have a new content. If it cannot be read, the last one is used. */
export type CredentialSource = () => Promise<InitiateOptions['credential']>

/** @throws QuorumliteError INVALID_ARGUMENT unless exactly one of the two is given, and is valid */
export async function openCredentialSource({
  secret,
  token,
}: Pick<ConnectOptions, 'secret' | 'token'>): Promise<CredentialSource> {
  if (token !== undefined && secret === undefined) {
    let keys = await loadToken(token)
    return async () => {
      keys = await loadToken(token).catch(() => keys)
      return { role: 'client', token: keys }
    }
  }
  if (secret !== undefined && token === undefined) {
    const key = await openSecretRing(secret)
    return async () => {
      await key.reload().catch(() => undefined)
      return { role: 'client', key }
    }
  }
  const given =
    token === undefined
      ? 'neither a token nor the secret is given'
      : 'both a token and the secret are given'
  throw new QuorumliteError('INVALID_ARGUMENT', given, {
    hint: 'Give one of the options token and secret, as text, bytes or { file }.',
  })
}
