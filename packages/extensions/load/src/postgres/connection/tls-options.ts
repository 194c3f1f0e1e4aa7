// Which certificates libpq trusts and presents: https://www.postgresql.org/docs/18/libpq-ssl.html

import { X509Certificate } from 'node:crypto'
import { existsSync, readFileSync, statSync } from 'node:fs'
import { isIP } from 'node:net'
import {
  type ConnectionOptions,
  createSecureContext,
  getCACertificates,
  type SecureContextOptions,
  type SecureVersion,
} from 'node:tls'
import { inHome } from './parameters.ts'
import type { Host, Settings } from './settings.ts'

export const ALPN_PROTOCOL = 'postgresql'

/** @throws Error if a file is missing or unusable */
export function tlsOptions(settings: Settings, { name }: Host): ConnectionOptions {
  const { parameters, sslmode } = settings
  const { sslsni = '1', ssl_min_protocol_version: min = 'TLSv1.2' } = parameters
  const trust = readTrust(settings)
  return {
    secureContext: createSecureContext({
      ...trust,
      ...readIdentity(settings),
      minVersion: (min || 'TLSv1') as SecureVersion,
      maxVersion: (parameters.ssl_max_protocol_version || 'TLSv1.3') as SecureVersion,
    }),
    ALPNProtocols: [ALPN_PROTOCOL],
    ...(sslsni.startsWith('1') && name !== '' && isIP(name) === 0 && { servername: name }),
    rejectUnauthorized: trust !== undefined,
    checkServerIdentity: (_, { raw }) =>
      sslmode !== 'verify-full' || isIssuedFor(new X509Certificate(raw), name)
        ? undefined
        : new Error(`the server's certificate does not match the host name '${name}'`),
  }
}

function pathOf({ env }: Settings, given: string | undefined, name: string): string {
  return given || inHome(env, `.postgresql/${name}`, name)
}

/** If there is a root certificate, the server is verified in every mode. */
function readTrust(settings: Settings): SecureContextOptions | undefined {
  const { sslrootcert, sslcrl } = settings.parameters
  if (sslrootcert === 'system') return { ca: getCACertificates('system') }
  const path = pathOf(settings, sslrootcert, 'root.crt')
  if (!existsSync(path)) {
    if (!settings.sslmode.startsWith('verify')) return undefined
    throw new Error(
      `the root certificate ${path} does not exist. Name a file in sslrootcert, or trust the system's certificates with sslrootcert=system`,
    )
  }
  const ca = readFileSync(path, 'latin1')
  const crlPath = pathOf(settings, sslcrl, 'root.crl')
  // Node.js reads only the first list in a text.
  const lists = existsSync(crlPath) ? `${readFileSync(crlPath, 'latin1')}\n${ca}` : ''
  return { ca: [ca], crl: lists.match(/-+BEGIN X509 CRL-+[^-]*-+END X509 CRL-+/g) ?? [] }
}

function readIdentity(settings: Settings): SecureContextOptions | undefined {
  const { sslcert, sslcertmode, sslkey, sslpassword } = settings.parameters
  const path = pathOf(settings, sslcert, 'postgresql.crt')
  if (sslcertmode === 'disable' || !existsSync(path)) return undefined
  const keyPath = pathOf(settings, sslkey, 'postgresql.key')
  const { mode, uid } = statSync(keyPath)
  // The group may read a key that belongs to root.
  if (process.platform !== 'win32' && (mode & (uid === 0 ? 0o037 : 0o077)) !== 0)
    throw new Error(`only its owner may have access to the private key ${keyPath} (chmod 600)`)
  return { cert: readFileSync(path), key: readFileSync(keyPath), passphrase: sslpassword ?? '' }
}

/** The common name counts only if there is no alternative name of the host's kind. */
function isIssuedFor(certificate: X509Certificate, host: string): boolean {
  // OpenSSL would match a name with a leading dot against all subdomains.
  if (host === '' || host.startsWith('.')) return false
  if (isIP(host) === 0)
    return certificate.checkHost(host, { partialWildcards: false }) !== undefined
  const hasAddresses = /(^|, )IP Address:/.test(certificate.subjectAltName ?? '')
  const options = { subject: hasAddresses ? 'never' : 'always', wildcards: false } as const
  return (certificate.checkIP(host) ?? certificate.checkHost(host, options)) !== undefined
}
