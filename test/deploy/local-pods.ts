// Runs the pods of a rendered StatefulSet as local processes, in place of a kubelet. The command,
// the environment, the volumes and the probes are those of the manifest, with three substitutions:
//
// - A volume is a directory, so paths below a mount point get the directory of the pod as their prefix.
// - The network of a pod is one loopback address, which replaces 0.0.0.0. Only Linux has many.
// - cluster-dns.cjs answers for the name of the headless Service, and for those of its pods.

import { randomInt } from 'node:crypto'
import { chmodSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { type ExitStatus, Subprocess } from '@quorumlite/harness/subprocess'
import { until } from '@quorumlite/harness/wait'
import { read, ROOT } from '../architecture/sources.ts'
import { run } from './tools.ts'

type Probe = 'startupProbe' | 'livenessProbe' | 'readinessProbe'

interface ValueSource {
  fieldRef?: { fieldPath: string }
  configMapKeyRef?: { key: string }
}

interface Container extends Record<Probe, { httpGet: { path: string; port: string } }> {
  command?: string[]
  args?: string[]
  env: { name: string; value?: string; valueFrom?: ValueSource }[]
  envFrom?: { secretRef: { name: string } }[]
  ports: { name: string; containerPort: number }[]
  volumeMounts: { name: string; mountPath: string }[]
}

export interface StatefulSet {
  metadata: { name: string }
  spec: {
    serviceName: string
    replicas: number
    template: {
      spec: {
        containers: [Container]
        volumes: { name: string; secret?: { secretName: string; defaultMode?: number } }[]
      }
    }
  }
}

export interface LocalPodsOptions {
  readonly directory: string
  readonly statefulSet: StatefulSet
  /** The data of the release's ConfigMap. A pod reads it when it starts. */
  readonly config: Record<string, string> | undefined
  /** The keys and values of each Secret, by its name. */
  readonly secrets: Record<string, Record<string, string>>
  /** The path of the image's Dockerfile in the repository. Its directory is the working directory. */
  readonly dockerfile: string
}

export interface Pod {
  readonly name: string
  readonly ip: string
  readonly env: NodeJS.ProcessEnv
  readonly process: Subprocess
}

/** Kubernetes gives the files of a Secret this mode, unless the volume has another. */
const SECRET_MODE_DEFAULT = 0o644
const PROBE_WAIT_MS = 90_000

export class LocalPods implements AsyncDisposable {
  /** The pods that run, by their ordinal. */
  readonly running = new Map<number, Pod>()
  /** What the pods have printed, with the name of the pod before each line. */
  readonly log: string[] = []
  #options: LocalPodsOptions
  /** The ports are fixed, so the addresses are random: two runs on one machine must not collide. */
  readonly #subnet = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`
  #starts = 0
  #isDnsFrozen = false

  constructor(options: LocalPodsOptions) {
    this.#options = options
  }

  get #container(): Container {
    return this.#options.statefulSet.spec.template.spec.containers[0]
  }

  /**
   * Brings the pods to the state of a StatefulSet, in the order of Kubernetes: it adds and deletes
   * pods at once, and then replaces the old ones from the highest ordinal down.
   */
  async apply(
    statefulSet: StatefulSet = this.#options.statefulSet,
    config = this.#options.config,
  ): Promise<void> {
    const { replicas, template } = statefulSet.spec
    const isChanged = !isDeepStrictEqual(template, this.#options.statefulSet.spec.template)
    this.#options = { ...this.#options, statefulSet, config }
    const old = [...this.running.keys()]
    await Promise.all(old.filter((each) => each >= replicas).map((each) => this.stop(each)))
    for (let ordinal = 0; ordinal < replicas; ordinal++) {
      if (!old.includes(ordinal)) this.start(ordinal)
    }
    for (let ordinal = replicas - 1; ordinal >= 0; ordinal--) {
      if (isChanged && old.includes(ordinal)) {
        await this.stop(ordinal)
        this.start(ordinal)
      }
      await this.untilPasses(this.running.get(ordinal)!, 'readinessProbe')
    }
  }

  /** Starts a pod with the volumes that it had before. As in Kubernetes, its address is new. */
  start(ordinal: number): Pod {
    const { statefulSet, config, dockerfile, directory } = this.#options
    const name = `${statefulSet.metadata.name}-${ordinal}`
    const ip = `${this.#subnet}.${++this.#starts}`
    const root = join(directory, name)
    this.#mountVolumes(root)

    const env = this.#baseEnvironment()
    const mounts = this.#container.volumeMounts.map(({ mountPath }) => mountPath).join('|')
    const localize = (text: string): string =>
      text
        .replaceAll(new RegExp(`(?<=^|[="])(?:${mounts})(?=/|$)`, 'g'), (path) => root + path)
        .replaceAll('0.0.0.0', ip)
        .replaceAll(/\$\((\w+)\)/g, (reference, variable: string) => env[variable] ?? reference)
    const sources: Record<string, string> = { ...config, 'metadata.name': name, 'status.podIP': ip }
    for (const { name: variable, value = '', valueFrom } of this.#container.env) {
      const key = valueFrom?.fieldRef?.fieldPath ?? valueFrom?.configMapKeyRef?.key
      if (key && !sources[key]) throw new Error(`a local pod has no ${key}`)
      env[variable] = key ? sources[key] : localize(value)
    }

    const command = commandOf(this.#container, read(dockerfile)).map(localize)
    this.#publishAddresses({ name, ip })
    const child = new Subprocess(command, {
      cwd: join(ROOT, dirname(dockerfile)),
      env,
      onLine: (line) => this.log.push(`${name}: ${line}\n`),
    })
    const pod = { name, ip, env, process: child }
    this.running.set(ordinal, pod)
    return pod
  }

  /** Stops a pod as a kubelet does, and returns its exit code. */
  async stop(ordinal: number, signal: NodeJS.Signals = 'SIGTERM'): Promise<ExitStatus> {
    const pod = this.running.get(ordinal)!
    pod.process.signal(signal)
    const code = await pod.process.exited
    this.running.delete(ordinal)
    this.#publishAddresses()
    return code
  }

  /** Makes DNS keep its present answers, as its cache does, until the result is called. */
  freezeDns(): () => void {
    this.#isDnsFrozen = true
    return () => {
      this.#isDnsFrozen = false
      this.#publishAddresses()
    }
  }

  /** Deletes the volumes of a pod that does not run. */
  deleteVolumes(ordinal: number): void {
    const { directory, statefulSet } = this.#options
    rmSync(join(directory, `${statefulSet.metadata.name}-${ordinal}`), { recursive: true })
  }

  /** Runs a command as `kubectl exec db-0 -- quorumlite` does, and returns its output. */
  async exec(command: string, ...args: string[]): Promise<string> {
    const { env } = this.running.get(0)!
    const address = `${this.#options.statefulSet.spec.serviceName}:4100`
    const { stdout } = await run('quorumlite', [command, '--connect', address, ...args], { env })
    return stdout.trim()
  }

  /** Returns `host:port` for a named port of the container. */
  addressOf(pod: Pod, port: string): string {
    return `${pod.ip}:${this.#container.ports.find(({ name }) => name === port)!.containerPort}`
  }

  async passes(pod: Pod, probe: Probe): Promise<boolean> {
    const { path, port } = this.#container[probe].httpGet
    const url = `http://${this.addressOf(pod, port)}${path}`
    const response = await fetch(url).catch(() => undefined)
    await response?.arrayBuffer()
    return response?.ok === true
  }

  /** Waits until a probe passes. It throws at once if the process of the pod ends. */
  async untilPasses(pod: Pod, probe: Probe): Promise<void> {
    const passes = (): Promise<boolean> => {
      if (!pod.process.running) throw new Error(`${pod.name} has exited with ${pod.process.status}`)
      return this.passes(pod, probe)
    }
    await until(passes, `the ${probe} of ${pod.name}`, { timeout: PROBE_WAIT_MS })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const pod of this.running.values()) await pod.process.kill()
  }

  #baseEnvironment(): NodeJS.ProcessEnv {
    const { directory, secrets, dockerfile } = this.#options
    // The command `quorumlite` is on the PATH only if the image puts it there.
    const hasCommands = /^ENV PATH=\S+\/node_modules\/\.bin:/m.test(read(dockerfile))
    const commands = hasCommands ? [join(ROOT, 'node_modules/.bin')] : []
    const env: NodeJS.ProcessEnv = {
      PATH: [...commands, dirname(process.execPath)].join(delimiter),
      HOME: directory,
      NODE_OPTIONS: `--require "${join(import.meta.dirname, 'cluster-dns.cjs')}"`,
      QUORUMLITE_THREAD_OPTIONS: `--require "${join(import.meta.dirname, 'cluster-dns.cjs')}"`,
      CLUSTER_DNS: join(directory, 'dns.json'),
      AWS_EC2_METADATA_DISABLED: 'true',
    }
    for (const { secretRef } of this.#container.envFrom ?? [])
      Object.assign(env, secrets[secretRef.name])
    return env
  }

  #mountVolumes(root: string): void {
    const { statefulSet, secrets } = this.#options
    for (const { name, mountPath } of this.#container.volumeMounts) {
      mkdirSync(root + mountPath, { recursive: true })
      const secret = statefulSet.spec.template.spec.volumes.find((v) => v.name === name)?.secret
      if (!secret) continue
      for (const [key, content] of Object.entries(secrets[secret.secretName]!)) {
        const file = join(root + mountPath, key)
        replaceFile(file, content)
        chmodSync(file, secret.defaultMode ?? SECRET_MODE_DEFAULT)
      }
    }
  }

  #publishAddresses(...starting: Pick<Pod, 'name' | 'ip'>[]): void {
    if (this.#isDnsFrozen) return
    const { directory, statefulSet } = this.#options
    const pods = [...this.running.values(), ...starting]
    const { serviceName } = statefulSet.spec
    const names = { [serviceName]: pods.map(({ ip }) => ip) }
    for (const { name, ip } of pods) names[`${name}.${serviceName}.default.svc`] = [ip]
    replaceFile(join(directory, 'dns.json'), JSON.stringify(names))
  }
}

/** Combines the command of a container with that of its image, by the rules of Kubernetes. */
function commandOf({ command, args }: Container, dockerfile: string): string[] {
  const instruction = (name: string): string[] =>
    JSON.parse(new RegExp(`^${name} (.*)$`, 'm').exec(dockerfile)?.[1] ?? '[]') as string[]
  if (command) return [...command, ...(args ?? [])]
  return [...instruction('ENTRYPOINT'), ...(args ?? instruction('CMD'))]
}

/** Replaces a file in one step, so that a process never reads a part of it. */
function replaceFile(file: string, content: string): void {
  writeFileSync(`${file}.new`, content)
  renameSync(`${file}.new`, file)
}
