// Installs and upgrades the chart in a real control plane. pods.test.ts runs what the pods run.

import { join } from 'node:path'
import { untilSucceeds } from '@quorumlite/harness/wait'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  CONTROL_PLANE_PROGRAMS,
  PATIENTLY,
  startControlPlane,
  type ControlPlane,
} from './control-plane.ts'
import { areInstalled, CHART, VARIANTS } from './tools.ts'

interface Pod {
  readonly metadata: { readonly name: string }
  readonly spec: { readonly containers: readonly [{ readonly image: string }] }
  readonly status: { readonly phase: string }
}

const READY_STATUS = JSON.stringify({
  status: {
    phase: 'Running',
    conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: '2020-01-01T00:00:00Z' }],
  },
})
const MARK_AS_READY = ['--subresource=status', '--type=merge', '--patch', READY_STATUS]

const podsWithTag = (count: number, tag: string): string[] =>
  Array.from({ length: count }, (_, i) => `db-${i} ${tag}`)

describe.skipIf(!areInstalled('helm', 'kubectl', ...CONTROL_PLANE_PROGRAMS))('Kubernetes', () => {
  let plane: ControlPlane

  beforeAll(async () => {
    plane = await startControlPlane()
    const definition = join(import.meta.dirname, 'service-monitor-definition.yaml')
    await plane.run('kubectl', 'apply', '--filename', definition)
    await untilSucceeds(() => plane.run('kubectl', 'get', 'servicemonitors'), PATIENTLY)
  }, 900_000)

  afterAll(() => plane?.[Symbol.asyncDispose]())

  test.each(VARIANTS)(
    'accepts $kind at the level restricted, and replaces and adds pods at upgrades',
    async ({ values, isEmbedded }) => {
      const namespace = isEmbedded ? 'embedded' : 'plain'
      const kubectl = async (...args: string[]): Promise<string> =>
        (await plane.run('kubectl', `--namespace=${namespace}`, ...args)).stdout.trim()
      const helm = async (command: string, settings: string): Promise<void> => {
        const args = [`--namespace=${namespace}`, 'db', CHART, ...values, '--set', settings]
        const { stdout, stderr } = await plane.run('helm', command, ...args)
        expect(stdout).toContain('STATUS: deployed')
        expect(stderr).not.toMatch(/PodSecurity|unknown field/)
      }
      const getPods = async (): Promise<Pod[]> =>
        (JSON.parse(await kubectl('get', 'pods', '--output=json')) as { items: Pod[] }).items
      const listPods = async (): Promise<string[]> =>
        (await getPods()).map(
          ({ metadata, spec }) => `${metadata.name} ${spec.containers[0].image.split(':')[1]}`,
        )
      /** Reports new pods as ready, as a kubelet would, and then lists all pods. */
      const startPods = async (): Promise<string[]> => {
        for (const { metadata, status } of await getPods()) {
          if (status.phase === 'Pending')
            await kubectl('patch', 'pod', metadata.name, ...MARK_AS_READY)
        }
        return listPods()
      }

      await kubectl('create', 'namespace', namespace)
      const levels = ['enforce', 'warn'].map(
        (mode) => `pod-security.kubernetes.io/${mode}=restricted`,
      )
      await kubectl('label', 'namespace', namespace, ...levels)
      // A pod without a security context is refused, which shows that the level is enforced.
      await untilSucceeds(async () => {
        const attempt = kubectl('run', 'unrestricted', '--image=none', '--dry-run=server')
        await expect(attempt).rejects.toThrow('violates PodSecurity')
      }, PATIENTLY)

      await helm('install', 'image.tag=first')
      // No pod is ready yet, and all three have to exist nevertheless.
      await expect.poll(listPods, PATIENTLY).toEqual(podsWithTag(3, 'first'))
      expect((await kubectl('get', 'pvc', '--output=name')).split('\n')).toHaveLength(3)
      await kubectl('get', 'servicemonitor', 'db')

      await startPods()
      const budget = '--output=jsonpath={.status.disruptionsAllowed} of {.status.expectedPods}'
      await expect.poll(() => kubectl('get', 'pdb', 'db', budget), PATIENTLY).toBe('1 of 3')

      // The guide warns that an upgrade begins even while a pod is down.
      const markAsDown = MARK_AS_READY.map((arg) => arg.replace('"True"', '"False"'))
      await kubectl('patch', 'pod', 'db-0', ...markAsDown)
      await expect.poll(() => kubectl('get', 'pdb', 'db', budget), PATIENTLY).toBe('0 of 3')
      await helm('upgrade', 'image.tag=second')
      await expect.poll(listPods, PATIENTLY).toEqual(['db-0 first', 'db-1 first', 'db-2 second'])
      await kubectl('patch', 'pod', 'db-0', ...MARK_AS_READY)
      await expect.poll(startPods, PATIENTLY).toEqual(podsWithTag(3, 'second'))

      await helm('upgrade', 'image.tag=third,replicas=5')
      await expect.poll(startPods, PATIENTLY).toEqual(podsWithTag(5, 'third'))
    },
    900_000,
  )

  test('gives each cluster of a fleet a budget, and refuses upgrades that would cut one off', async () => {
    const kubectl = async (...args: string[]): Promise<string> =>
      (await plane.run('kubectl', '--namespace=fleet', ...args)).stdout.trim()
    const upgrade = (settings: string): Promise<unknown> => {
      const args = ['--namespace=fleet', 'db', CHART, ...VARIANTS[0].values, '--set', settings]
      return plane.run('helm', 'upgrade', '--install', ...args)
    }
    await kubectl('create', 'namespace', 'fleet')
    await upgrade('replicas=3')
    await expect(upgrade('fleet.enabled=true,replicas=6')).rejects.toThrow('can only be turned on')
    await upgrade('fleet.enabled=true')
    await upgrade('fleet.enabled=true,replicas=6')
    const budget = '--output=jsonpath={.status.desiredHealthy} of {.status.expectedPods}'
    await expect.poll(() => kubectl('get', 'pdb', 'db-c2', budget), PATIENTLY).toBe('2 of 3')

    await expect(upgrade('replicas=6')).rejects.toThrow('can only be turned off')
    await expect(upgrade('fleet.enabled=true')).rejects.toThrow('quorumlite fleet drain c2')
    await upgrade('fleet.enabled=true,fleet.drained={c2}')
    const growth = upgrade('fleet.enabled=true,fleet.drained={c2},replicas=6')
    await expect(growth).rejects.toThrow('Clear fleet.drained')
  }, 900_000)

  test('puts each pod on a machine of its own, and evicts only one at a time', async () => {
    const namespace = 'placed'
    const kubectl = async (...args: string[]): Promise<string> =>
      (await plane.run('kubectl', `--namespace=${namespace}`, ...args)).stdout.trim()
    const listPlaces = async (): Promise<string[]> => {
      const place = '{.spec.nodeName}{.status.conditions[?(@.type=="PodScheduled")].message}'
      const lines = await kubectl(
        'get',
        'pods',
        `--output=jsonpath={range .items[*]}${place}{"\\n"}{end}`,
      )
      return lines.split('\n').toSorted()
    }
    const evict = (name: string): Promise<void> =>
      plane.create(
        { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } },
        `/api/v1/namespaces/${namespace}/pods/${name}/eviction`,
      )
    const pods = ['db-0', 'db-1', 'db-2']

    await kubectl('create', 'namespace', namespace)
    for (const pod of pods) await plane.create(volumeFor(namespace, `data-${pod}`))
    for (const name of ['a', 'b']) await plane.create(machine(name))
    await plane.run(
      'helm',
      'install',
      `--namespace=${namespace}`,
      'db',
      CHART,
      ...VARIANTS[0].values,
    )
    await expect
      .poll(listPlaces, PATIENTLY)
      .toEqual([expect.stringContaining("didn't match pod anti-affinity rules"), 'a', 'b'])
    await plane.create(machine('c'))
    await expect.poll(listPlaces, PATIENTLY).toEqual(['a', 'b', 'c'])

    for (const pod of pods) await kubectl('patch', 'pod', pod, ...MARK_AS_READY)
    // The eviction is refused until the controller has seen that all pods are ready.
    await untilSucceeds(() => evict('db-0'), PATIENTLY)
    await expect(evict('db-1')).rejects.toThrow("would violate the pod's disruption budget")
  }, 900_000)
})

/** Describes a machine that has room for all pods. */
function machine(name: string): object {
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels: { 'kubernetes.io/hostname': name } },
    status: { capacity: { cpu: '16', memory: '64Gi', pods: '100' } },
  }
}

/** Describes a volume that is reserved for one claim, and that every machine can mount. */
function volumeFor(namespace: string, claim: string): object {
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: claim },
    spec: {
      capacity: { storage: '10Gi' },
      accessModes: ['ReadWriteOnce'],
      claimRef: { namespace, name: claim },
      hostPath: { path: `/volumes/${claim}` },
    },
  }
}
