import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { freeAddresses, generateSecret, type OpenOptions } from 'quorumlite'
import type { Command, ServiceSettings } from './service-process.ts'

const CLIENT = { timeoutMs: 60_000 }

/** Packs a checkout, installs the tarball in the new directory `project`, and returns its entry point. */
export function install(checkout: string, project: string): string {
  mkdirSync(project)
  execFileSync(process.execPath, [resolve(checkout, 'scripts/pack.mjs'), project])
  const tarballs = readdirSync(project)
  const manifest = join(project, 'package.json')
  writeFileSync(manifest, '{ "private": true }')
  const flags = ['--ignore-scripts', '--prefer-offline', '--no-audit']
  execFileSync('npm', ['install', ...flags, ...tarballs], { cwd: project })
  return pathToFileURL(createRequire(manifest).resolve('quorumlite')).href
}

/** A process of service-process.ts. */
export class Service {
  readonly #settings: ServiceSettings
  #child: Subprocess | undefined

  constructor(settings: ServiceSettings) {
    this.#settings = settings
  }

  get pid(): number {
    return this.#child!.pid
  }

  /** Resolves when the first query has returned. */
  async start(): Promise<void> {
    const program = join(import.meta.dirname, 'service-process.js')
    this.#child = Subprocess.fork([program, JSON.stringify(this.#settings)])
    await this.#child.nextMessage()
  }

  call(command: Command): Promise<unknown> {
    return this.#child!.ask(command)
  }

  async kill(): Promise<void> {
    await this.#child?.kill()
  }
}

export interface ClusterShape {
  readonly size: number
  /** Whether each node has a gateway and an archive. */
  readonly hasServices?: boolean
}

/** Embedded nodes and one remote client, which all run the same installed package. */
export class InstalledCluster implements AsyncDisposable {
  readonly nodes: readonly Service[]
  readonly client: Service
  readonly #directory = makeDirectory('footprint')

  private constructor(entryUrl: string, peers: readonly string[], hasServices: boolean) {
    const secret = generateSecret()
    const url = join(this.#directory, 'archive')
    mkdirSync(url)
    this.nodes = peers.map((address, i) => {
      const open: OpenOptions = {
        dataDir: join(this.#directory, String(i)),
        listen: [address],
        secret,
        client: CLIENT,
        ...(peers.length > 1 ? { peers } : { bootstrap: true }),
        ...(hasServices && { http: { listen: '127.0.0.1:0' }, archive: { url } }),
      }
      return new Service({ entryUrl, open })
    })
    this.client = new Service({ entryUrl, connect: { ...CLIENT, addresses: peers, secret } })
  }

  static async start(entryUrl: string, shape: ClusterShape): Promise<InstalledCluster> {
    const peers = await freeAddresses(shape.size)
    const cluster = new InstalledCluster(entryUrl, peers, shape.hasServices ?? false)
    try {
      await Promise.all(cluster.nodes.map((node) => node.start()))
      for (const node of cluster.nodes) await node.call('use')
      await cluster.client.start()
      return cluster
    } catch (error) {
      await cluster[Symbol.asyncDispose]()
      throw error
    }
  }

  /** The mean size of a node's data directory. */
  get diskBytes(): number {
    const files = readdirSync(this.#directory, { recursive: true, encoding: 'utf8' })
    const stats = files.map((it) => statSync(join(this.#directory, it), { throwIfNoEntry: false }))
    return stats.reduce((sum, it) => sum + (it?.size ?? 0), 0) / this.nodes.length
  }

  async find(role: 'leader' | 'follower'): Promise<Service> {
    for (const node of this.nodes)
      if ((await node.call('isLeader')) === (role === 'leader')) return node
    throw new Error(`the cluster has no ${role}`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.client, ...this.nodes].map((it) => it.kill()))
    removeDirectory(this.#directory)
  }
}
