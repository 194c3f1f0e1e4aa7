import { type InitiateOptions, loadToken, openSecretRing } from '@quorumlite/transport'
import { OptionError } from '@quorumlite/wire'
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
  if (token === undefined) throw new OptionError('token', 'or secret is needed')
  throw new OptionError('token', 'cannot be given together with secret')
}
