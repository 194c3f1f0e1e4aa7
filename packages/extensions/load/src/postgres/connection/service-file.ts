// https://www.postgresql.org/docs/18/libpq-pgservice.html

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Environment, inHome, invalidUrl, isKeyword, type Parameters } from './parameters.ts'

const HINT =
  'Services are read from PGSERVICEFILE or ~/.pg_service.conf, and then from pg_service.conf in PGSYSCONFDIR. A file must be UTF-8 without a byte order mark, with a line [NAME] followed by lines PARAMETER=VALUE.'

/** Returns the parameters of a service. @throws QuorumliteError INVALID_ARGUMENT */
export function readService(service: string, env: Environment): Parameters {
  const own = inHome(env, '.pg_service.conf', '.pg_service.conf')
  // The default for PGSYSCONFDIR is compiled into libpq, and differs between distributions.
  const system = env['PGSYSCONFDIR'] ? join(env['PGSYSCONFDIR'], 'pg_service.conf') : ''
  const paths = [env['PGSERVICEFILE'] ?? (existsSync(own) && own), existsSync(system) && system]
  for (const path of paths) {
    const parameters = path !== false && readSection(path, service)
    if (parameters) return parameters
  }
  throw invalidUrl(`the service '${service}' is not defined`, HINT)
}

function readSection(path: string, service: string): Parameters | undefined {
  let text: string
  try {
    text = readFileSync(path, 'utf8')
  } catch (error) {
    throw invalidUrl(`cannot read the service file: ${(error as Error).message}`, HINT)
  }
  let parameters: Parameters | undefined
  for (const [index, padded] of text.split('\n').entries()) {
    const line = padded.replaceAll(/^[ \t-\r]+|[ \t-\r]+$/g, '')
    if (line.startsWith('[')) {
      if (parameters) break
      if (line.startsWith(`[${service}]`)) parameters = {}
    } else if (parameters && line !== '' && !line.startsWith('#')) {
      const [, name = '', value = ''] = /^(\w+)=([^\0\uFFFD]*)$/.exec(line) ?? []
      if (!isKeyword(name) || name === 'service')
        throw invalidUrl(`line ${index + 1} of ${path} does not set a known parameter`, HINT)
      parameters[name] ??= value
    }
  }
  return parameters
}
