// libpq's URLs are not those of the web: `+` and `#` are ordinary characters, and there can be
// several hosts. https://www.postgresql.org/docs/18/libpq-connect.html#LIBPQ-CONNSTRING-URIS

import { invalidUrl, isKeyword, type Parameters } from './parameters.ts'

const URL_PARTS =
  /^postgres(?:ql)?:\/\/(?:([^@/:]*)(?::([^@/]*))?@)?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s
const HOST_AND_PORT = /^(?:\[([^\]]+)\]|(?!\[)([^:]*))(?::(.*))?$/s
const SYNTAX = 'expected postgres://USER:PASSWORD@HOST:PORT/DATABASE'

/** @throws QuorumliteError INVALID_ARGUMENT */
export function parseUrl(url: string): Parameters {
  const [, user, password, authority, dbname = '', query = ''] = URL_PARTS.exec(url) ?? []
  // An @ in these places ends a password, parts of which would be taken for the host or database.
  if (authority === undefined || (authority + dbname).includes('@') || url.includes('\0'))
    throw invalidUrl(SYNTAX)
  const hosts = authority.split(',').map((it) => {
    const match = HOST_AND_PORT.exec(it)
    if (!match) throw invalidUrl(SYNTAX)
    return { host: match[1] ?? match[2], port: match[3] ?? '' }
  })
  const [host, port] = [hosts.map((it) => it.host).join(), hosts.map((it) => it.port).join()]
  const parameters: Parameters = {}
  for (const [name, value] of Object.entries({ user, password, host, port, dbname }))
    if (value && isKeyword(name)) parameters[name] = decode(value)
  for (const pair of query === '' ? [] : query.replace(/&$/, '').split('&')) {
    const parts = pair.split('=')
    if (parts.length !== 2) throw invalidUrl('each parameter must have the form NAME=VALUE')
    const [name, value] = parts.map(decode) as [string, string]
    if (name === 'ssl' && value === 'true') parameters.sslmode = 'require'
    else if (name === 'requiressl') parameters.sslmode = value[0] === '1' ? 'require' : 'prefer'
    else if (isKeyword(name)) parameters[name] = value
    else throw unknownParameter(query.includes('@') ? undefined : name)
  }
  return parameters
}

/** Spaces are allowed only around a value. */
function decode(text: string): string {
  const words = text.split(' ').filter(Boolean)
  if (words.length > 1) throw invalidUrl('a space must be written as %20')
  try {
    if (!text.includes('%00')) return decodeURIComponent(words[0] ?? '')
  } catch {
    // Both problems have the same remedy.
  }
  throw invalidUrl('a % does not encode a character in UTF-8')
}

function unknownParameter(name: string | undefined): Error {
  return invalidUrl(
    name === undefined ? 'it has an unknown parameter' : `the parameter '${name}' is unknown`,
    name === 'schema'
      ? 'Only Prisma knows this parameter. Remove it, and select the schema with --schema (schemas).'
      : 'The import accepts the same parameters as psql. Remove those of other drivers and tools.',
  )
}
