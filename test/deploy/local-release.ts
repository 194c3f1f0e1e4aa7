// Prepares a release of the chart whose pods are local processes, with its Secrets and its bucket.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFailed, onTestFinished } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { quorumlite } from '../support/command-line.ts'
import { directoryForTest } from '../support/directories.ts'
import { FakeS3 } from '../support/fake-s3.ts'
import { serveS3 } from '../support/serve-s3.ts'
import { LocalPods, type StatefulSet } from './local-pods.ts'
import { areInstalled, CHART, run, type VARIANTS } from './tools.ts'

export const CAN_RUN_PODS = areInstalled('helm', 'openssl')
export const GATEWAY_NAME = 'db-gateway.default.svc'

interface Manifests {
  readonly StatefulSet: StatefulSet
  readonly ConfigMap?: { data: Record<string, string> }
  readonly ServiceMonitor: { spec: { endpoints: [{ port: string; path: string }] } }
  readonly Service: { spec: { clusterIP?: string; publishNotReadyAddresses?: boolean } }
}

/** Starts no pod yet. The pods are killed when the running test ends. */
export async function prepareRelease({ values, isEmbedded }: (typeof VARIANTS)[number]) {
  const directory = directoryForTest()
  const s3 = new FakeS3()
  const secrets = await createSecrets(directory, await serveS3(s3.fetch))
  const renderWith = (...settings: string[]): Promise<Manifests> =>
    render([...values, '--set', ['archive.url=s3://bucket/shop', ...settings].join()])
  const manifests = await renderWith()
  const pods = new LocalPods({
    directory,
    secrets,
    statefulSet: manifests.StatefulSet,
    config: manifests.ConfigMap?.data,
    dockerfile: `examples/deploy/${isEmbedded ? 'service/' : ''}Dockerfile`,
  })
  onTestFinished(() => pods[Symbol.asyncDispose]())
  onTestFailed(() => console.error(pods.log.join('')))
  /** Does what `helm upgrade --install --wait --set` does with these settings. */
  const upgrade = async (...settings: string[]): Promise<void> => {
    const { StatefulSet, ConfigMap } = await renderWith(...settings)
    await pods.apply(StatefulSet, ConfigMap?.data)
  }
  return { pods, manifests, secrets, s3, upgrade }
}

/** Renders the chart as the release `db`, and returns its objects with that name, by their kind. */
async function render(values: readonly string[]): Promise<Manifests> {
  const { stdout } = await run('helm', ['template', 'db', CHART, ...values])
  const objects = parseAllDocuments(stdout).map(
    (document) => document.toJS() as { kind: string; metadata: { name: string } } | null,
  )
  const entries = objects.flatMap((each) =>
    each?.metadata.name === 'db' ? [[each.kind, each]] : [],
  )
  return Object.fromEntries(entries) as Manifests
}

/** Creates the Secrets that production-values.yaml names, with the commands of the guide. */
async function createSecrets(directory: string, storeUrl: string) {
  const path = (name: string): string => join(directory, name)
  const files = (...names: string[]): Record<string, string> =>
    Object.fromEntries(names.map((name) => [name, readFileSync(path(name), 'utf8')]))
  expect(await quorumlite('secret', path('cluster.secret'))).toMatchObject({ code: 0 })
  const keys = await quorumlite('archive', 'keys', 'add', path('archive.keys'))
  expect(keys).toMatchObject({ code: 0 })
  const key = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key'
  const subject = `-subj /CN=gateway -addext subjectAltName=DNS:${GATEWAY_NAME}`
  await run('openssl', `req -x509 ${key} ${subject} -out tls.crt`.split(' '), { cwd: directory })
  return {
    db: files('cluster.secret'),
    'db-archive-keys': files('archive.keys'),
    'db-tls': files('tls.crt', 'tls.key'),
    'db-s3': {
      AWS_ACCESS_KEY_ID: 'KEY',
      AWS_SECRET_ACCESS_KEY: 'SECRET',
      AWS_ENDPOINT_URL: new URL(storeUrl).searchParams.get('endpoint')!,
    },
  }
}
