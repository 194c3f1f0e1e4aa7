// The control plane of Kubernetes on loopback: etcd, the API server, the controller manager and the
// scheduler. It has no kubelet, so pods are created and placed but never run.

import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { untilSucceeds } from '@quorumlite/harness/wait'
import { freeAddresses } from 'quorumlite'
import { run } from './tools.ts'

export const CONTROL_PLANE_PROGRAMS = [
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
]

/** The options of `expect.poll` and `untilSucceeds`. Each attempt starts a process. */
export const PATIENTLY = { timeout: 180_000, interval: 500 }

const CONTROLLERS = [
  'serviceaccount-controller',
  'statefulset-controller',
  'disruption-controller',
  'persistentvolume-binder-controller',
]
const LOG_CHARACTERS_SHOWN = 4_000

export interface ControlPlane extends AsyncDisposable {
  /** Runs kubectl or Helm as an administrator of this cluster. */
  run(program: 'kubectl' | 'helm', ...args: string[]): ReturnType<typeof run>
  /** Creates an object. With `path`, it is sent to that path of the API, as for a subresource. */
  create(object: object, path?: string): Promise<void>
}

export async function startControlPlane(): Promise<ControlPlane> {
  const directory = makeDirectory('kubernetes')
  const [etcd, etcdPeer, api] = (await freeAddresses(3)) as [string, string, string]
  writeCredentials(directory, api)
  // The programs get no other variables, so that they find neither a proxy nor a real cluster.
  const env = { PATH: process.env['PATH'], HOME: directory, KUBECONFIG: join(directory, 'config') }
  const children = new Map<string, Subprocess>()
  const logOf = (program: string): string => join(directory, `${program}.log`)

  const start = (program: string, args: readonly string[]): void => {
    const output = { file: logOf(program) }
    children.set(program, new Subprocess([program, ...args], { cwd: directory, env, output }))
  }
  const plane: ControlPlane = {
    run: (program, ...args) => run(program, args, { env }),
    async create(object, path) {
      const file = join(directory, 'object.json')
      writeFileSync(file, JSON.stringify(object))
      await plane.run('kubectl', 'create', '--filename', file, ...(path ? ['--raw', path] : []))
    },
    async [Symbol.asyncDispose]() {
      for (const child of [...children.values()].toReversed()) await child.kill()
      removeDirectory(directory)
    },
  }

  try {
    start('etcd', [
      '--data-dir=etcd',
      `--listen-client-urls=http://${etcd}`,
      `--advertise-client-urls=http://${etcd}`,
      `--listen-peer-urls=http://${etcdPeer}`,
      `--initial-advertise-peer-urls=http://${etcdPeer}`,
      `--initial-cluster=default=http://${etcdPeer}`,
    ])
    await untilSucceeds(async () => (await fetch(`http://${etcd}/health`)).text(), PATIENTLY)
    start('kube-apiserver', [
      `--etcd-servers=http://${etcd}`,
      '--bind-address=127.0.0.1',
      `--secure-port=${api.split(':')[1]}`,
      // Kubernetes refuses a loopback address as the endpoint of a Service, so none is published.
      '--advertise-address=127.0.0.1',
      '--endpoint-reconciler-type=none',
      // No kubelet would remove the taint that a new machine gets until it is ready.
      '--disable-admission-plugins=TaintNodesByCondition',
      '--cert-dir=certificates',
      '--token-auth-file=tokens.csv',
      '--authorization-mode=RBAC',
      '--service-account-issuer=https://kubernetes.default.svc',
      '--service-account-key-file=accounts.key',
      '--service-account-signing-key-file=accounts.key',
      '--service-cluster-ip-range=10.96.0.0/24',
    ])
    await untilSucceeds(() => plane.run('kubectl', 'get', '--raw=/readyz'), PATIENTLY)
    const asClient = ['--kubeconfig=config', '--secure-port=0', '--leader-elect=false']
    start('kube-controller-manager', [...asClient, `--controllers=${CONTROLLERS.join()}`])
    start('kube-scheduler', asClient)
    // This account shows that the controllers run.
    await untilSucceeds(() => plane.run('kubectl', 'get', 'serviceaccount', 'default'), PATIENTLY)
    return plane
  } catch (cause) {
    const logs = [...children.keys()].map(
      (program) =>
        `${program}:\n${readFileSync(logOf(program), 'utf8').slice(-LOG_CHARACTERS_SHOWN)}`,
    )
    await plane[Symbol.asyncDispose]()
    throw new Error(`the control plane did not start\n${logs.join('\n')}`, { cause })
  }
}

/** Writes the key for service accounts, an administrator's token, and a kubeconfig with it. */
function writeCredentials(directory: string, api: string): void {
  const write = (name: string, content: string | Buffer): void =>
    writeFileSync(join(directory, name), content, { mode: 0o600 })
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  write('accounts.key', privateKey.export({ type: 'pkcs1', format: 'pem' }))
  const token = randomUUID()
  write('tokens.csv', `${token},admin,admin,system:masters\n`)
  const cluster = { server: `https://${api}`, 'insecure-skip-tls-verify': true }
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'admin', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
    'current-context': 'test',
  }
  write('config', JSON.stringify(config))
}
