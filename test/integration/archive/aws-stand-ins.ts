// Stand-ins on loopback for S3, the credential services of AWS and a proxy.

import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import * as http from 'node:http'
import * as https from 'node:https'
import { connect, type AddressInfo, type Server } from 'node:net'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import type { QuorumliteError } from '@quorumlite/wire'
import { onTestFinished, vi } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { FakeS3 } from '../../support/fake-s3.ts'

const IN_AN_HOUR = new Date(Date.now() + 3_600_000).toISOString()

/** The directory of the current test. */
export let home: string

/** For `beforeEach`. It hides this machine's settings for AWS and proxies. */
export function isolateEnvironment() {
  for (const name of Object.keys(process.env))
    if (/^AWS_|_PROXY$/i.test(name)) vi.stubEnv(name, undefined)
  home = directoryForTest()
  setEnvironment({
    AWS_CONFIG_FILE: write('config', ''),
    AWS_SHARED_CREDENTIALS_FILE: write('credentials', ''),
    AWS_EC2_METADATA_DISABLED: 'true',
  })
  return () => void vi.unstubAllEnvs()
}

export function setEnvironment(variables: Record<string, string>): void {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value)
}

export function write(name: string, text: string): string {
  writeFileSync(join(home, name), text)
  return join(home, name)
}

/** Resolves with HOST:PORT. */
export async function listen(server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** The simulated S3 on a port. It rejects the session token `expired`. */
export async function startStore(tls?: https.ServerOptions) {
  const s3 = new FakeS3()
  const tokens = new Set<unknown>()
  const serve = async (request: http.IncomingMessage, response: http.ServerResponse) => {
    const { method, url } = request
    const [headers, body] = [request.headers as Record<string, string>, await buffer(request)]
    tokens.add(headers['x-amz-security-token'])
    if (headers['x-amz-security-token'] === 'expired')
      return response.writeHead(400).end('<Error><Code>ExpiredToken</Code></Error>')
    const init = { method: method!, headers, body: body.length > 0 ? body : null }
    const answer = await s3.fetch(`http://store${url}`, init)
    return response.writeHead(answer.status).end(Buffer.from(await answer.arrayBuffer()))
  }
  const server = tls ? https.createServer(tls) : http.createServer()
  const address = await listen(server.on('request', (...args) => void serve(...args)))
  const url = `s3://bucket?endpoint=${tls ? 'https' : 'http'}://${address}`
  return { s3, tokens, address, url }
}

/** Answers like the credential services of an instance and of a container, and like STS, unless `intercept` does. */
export async function startIssuer(
  nextToken: () => string,
  intercept = (_response: http.ServerResponse): unknown => false,
): Promise<string> {
  const answer = ({ url, headers }: http.IncomingMessage, body: string): string | undefined => {
    const keys = { AccessKeyId: 'KEY', SecretAccessKey: 'SECRET', Expiration: IN_AN_HOUR }
    if (url === '/latest/api/token') return 'imds-session'
    if (url!.endsWith('/security-credentials/')) return 'role'
    if (headers['x-aws-ec2-metadata-token'] === 'imds-session' || headers.authorization === 'pod')
      return JSON.stringify({ ...keys, Token: nextToken() })
    if (!body.includes('WebIdentityToken=signed-by-kubernetes')) return undefined
    const fields = Object.entries({ ...keys, SessionToken: nextToken() })
    const xml = fields.map(([name, value]) => `<${name}>${value}</${name}>`).join('')
    const action = 'AssumeRoleWithWebIdentity'
    return `<${action}Response><${action}Result><Credentials>${xml}</Credentials></${action}Result></${action}Response>`
  }
  const server = http.createServer((request, response) => {
    void buffer(request).then((body) => {
      if (intercept(response)) return
      const text = answer(request, String(body))
      response.writeHead(text ? 200 : 403).end(text)
    })
  })
  return `http://${await listen(server)}`
}

/** A proxy that demands the login `user:pass word`. It notes the hosts that it was asked for. */
export async function startProxy(): Promise<{ address: string; url: string; hosts: Set<string> }> {
  const hosts = new Set<string>()
  const isAllowed = ({ headers }: http.IncomingMessage): boolean =>
    headers['proxy-authorization'] === `Basic ${btoa('user:pass word')}`
  const server = http.createServer((request, response) => {
    if (!isAllowed(request)) return void response.writeHead(407).end()
    const { method, headers, url } = request
    hosts.add(new URL(url!).host)
    const forward = (answer: http.IncomingMessage): unknown =>
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers))
    request.pipe(http.request(url!, { method, headers }, forward))
  })
  server.on('connect', (request, socket) => {
    socket.on('error', () => undefined)
    if (!isAllowed(request)) return void socket.end('HTTP/1.1 407 Log in\r\n\r\n')
    hosts.add(request.url!)
    const target = connect(Number(request.url!.split(':')[1]), '127.0.0.1')
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    socket.pipe(target.on('error', () => undefined)).pipe(socket)
  })
  const address = await listen(server)
  return { address, url: `http://user:pass%20word@${address}`, hosts }
}

export const SOURCES: Record<string, (issuer: string) => Record<string, string>> = {
  'an instance': (issuer) => ({
    AWS_EC2_METADATA_DISABLED: 'false',
    AWS_EC2_METADATA_SERVICE_ENDPOINT: issuer,
  }),
  'a container': (issuer) => ({
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${issuer}/credentials`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: write('authorization', 'pod'),
  }),
  'a web identity': (issuer) => ({
    AWS_ENDPOINT_URL_STS: issuer,
    AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/archive',
    AWS_WEB_IDENTITY_TOKEN_FILE: write('identity', 'signed-by-kubernetes'),
  }),
}

export async function failureOf(check: Promise<unknown>): Promise<string> {
  const { code, message, hint } = (await check.catch((error: unknown) => error)) as QuorumliteError
  return `${code}: ${message}. ${hint}`
}

/** Writes cert.pem and key.pem for 127.0.0.1. Returns undefined if openssl is not installed. */
export function createCertificate(): https.ServerOptions | undefined {
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=store'
  const files = '-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem'
  const { status } = spawnSync('openssl', `${request} ${files}`.split(' '), { cwd: home })
  if (status !== 0) return undefined
  const [key, cert] = ['key.pem', 'cert.pem'].map((name) => readFileSync(join(home, name)))
  return { key, cert }
}
