import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { Option } from '@commander-js/extra-typings'
import { connect, type Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { createSecretFile } from '@quorumlite/transport'
import { QuorumliteError, quoteName } from '@quorumlite/wire'
import { freeAddresses } from 'quorumlite'
import type { CommandIo, DefineCommand } from '../command-types.ts'
import { loadImage, readImage } from '../load/database-image.ts'
import { durationFrom, integer } from '../option-parsers.ts'
import { counted } from '../output.ts'
import { Display } from './display.ts'
import { SpawnedNode } from './spawned-node.ts'
import { OrderStream, type OrdersDone } from './order-stream.ts'
import { undoDelete } from './undo-delete.ts'
import { verifyOrders } from './verify-orders.ts'
import { generateShop } from './shop.ts'

const DATABASE = 'shop'
const ORDER_TRACKS = 16
const RECOVERY_TIMEOUT_MS = 30_000
const CREATE_ORDERS =
  'create table placed_order (order_no integer not null, item text not null, quantity integer not null)'

export const define: DefineCommand = (command, io, setExitCode) => {
  command
    .description(`Starts three nodes in temporary directories, loads a database, writes orders
from another process, kills the leader with SIGKILL and restarts it. The demo then checks that every
node has each acknowledged order exactly once. Finally, it simulates an accidental DELETE of all
orders and restores them from the continuous backup. Exits with code 0 if every step succeeds.`)
    .option(
      '--load <FILE>',
      'load an SQLite file or SQL script instead of the sample shop database',
    )
    .option(
      '--duration <DURATION>',
      'write orders for at least this long (default: 12s)',
      durationFrom('0s'),
    )
    .addOption(
      new Option('--seed <N>', 'random seed for the sample shop database')
        .argParser(integer(0, 2 ** 32 - 1))
        .default(42)
        .conflicts('load'),
    )
    .option('--keep', 'leave the cluster running and print connection instructions')
    .addOption(
      new Option(
        '--console',
        'keep the cluster under load instead, so that you can watch failovers in the web console',
      ).conflicts(['duration', 'keep']),
    )
    .action(async ({ load: file, duration: durationMs = 12_000, seed, keep = false, ...flags }) => {
      const peers = await freeAddresses(3)
      if (flags.console) {
        const { runConsoleDemo } = await import('./console-demo.ts')
        return runConsoleDemo({ file, seed, peers, signal: io.signal })
      }
      setExitCode(await new Demo({ file, durationMs, seed, keep, peers, io }).run())
    })
}

interface DemoSettings {
  readonly file: string | undefined
  readonly durationMs: number
  readonly seed: number
  readonly keep: boolean
  readonly peers: readonly string[]
  readonly io: CommandIo
}

class Demo {
  readonly #settings: DemoSettings
  readonly #display = new Display(process.stdout)
  readonly #directory = mkdtempSync(join(tmpdir(), 'quorumlite-demo-'))
  readonly #nodes: SpawnedNode[] = []
  #orders: OrderStream | undefined
  #client: Client | undefined

  constructor(settings: DemoSettings) {
    this.#settings = settings
  }

  async run(): Promise<number> {
    let kept = false
    try {
      await this.#startNodes()
      const client = await this.#connect()
      await this.#load(client)
      const done = await this.#writeAndKill(client)
      const proven =
        (await verifyOrders(client, DATABASE, done, this.#display)) &&
        (await undoDelete(client, DATABASE, this.#archive, this.#display))
      kept = this.#settings.keep && proven
      if (kept) this.#printHowToConnect()
      return proven ? 0 : 1
    } finally {
      this.#display.endLive()
      this.#orders?.kill()
      await this.#client?.close()
      if (kept) for (const node of this.#nodes) node.release()
      else await this.#cleanUp()
    }
  }

  get #secretFile(): string {
    return join(this.#directory, 'cluster.secret')
  }

  get #archive(): string {
    return join(this.#directory, 'archive')
  }

  async #startNodes(): Promise<void> {
    this.#display.title('Starting three nodes, each with its own process and data directory')
    await createSecretFile(this.#secretFile)
    await Promise.all(this.#settings.peers.map((_, i) => this.#startNode(i)))
  }

  async #startNode(i: number): Promise<void> {
    const { peers, keep } = this.#settings
    const name = `node-${i + 1}`
    const shared = [
      '--peers',
      peers.join(),
      '--secret',
      this.#secretFile,
      '--archive',
      this.#archive,
    ]
    const own = ['--data', join(this.#directory, name), '--name', name, '--listen', peers[i]!]
    const node = await SpawnedNode.start([...shared, ...own], { detached: keep })
    this.#nodes[i] = node
    this.#display.step(`node ${node.ready.nodeId} (pid ${node.ready.pid}) at ${peers[i]}`)
  }

  async #connect(): Promise<Client> {
    this.#client = await connect({
      addresses: this.#settings.peers,
      secret: { file: this.#secretFile },
      timeoutMs: 60_000,
    })
    const cluster = clusterOf(this.#client)
    this.#display.good(
      `node ${await cluster.waitForLeader()} is the leader; all three nodes are voters`,
    )
    return this.#client
  }

  async #load(client: Client): Promise<void> {
    const { file, seed } = this.#settings
    this.#display.title(file ? `Loading ${file}` : `Loading a sample shop database (seed ${seed})`)
    const image = file ? await readImage(file) : await generateShop(seed)
    await loadImage(client, DATABASE, image, false)
    const database = client.database(DATABASE)
    await database.execute(CREATE_ORDERS)
    const tables = await database.query(
      "select name from sqlite_schema where type = 'table' and name not like 'sqlite_%'",
    )
    let rows = 0
    for (const { name } of tables) {
      const [row] = await database.query(`select count(*) as n from ${quoteName(String(name))}`)
      rows += Number(row?.['n'])
    }
    const kib = Math.round(image.size / 1024)
    this.#display.good(
      `${counted(tables.length, 'table')}, ${counted(rows, 'row')}, ${kib} KiB, on every node`,
    )
  }

  async #writeAndKill(client: Client): Promise<OrdersDone> {
    this.#display.title(`Writing orders from another process, ${ORDER_TRACKS} at a time`)
    const orders = new OrderStream({
      addresses: this.#settings.peers,
      secretFile: this.#secretFile,
      database: DATABASE,
      concurrency: ORDER_TRACKS,
    })
    this.#orders = orders
    const unwatch = orders.watch(() => this.#showProgress(orders))
    await orders.until(({ acknowledged }) => acknowledged > 0, RECOVERY_TIMEOUT_MS)
    const third = this.#settings.durationMs / 3
    await this.#show(orders, third)
    await this.#killLeader(client, orders)
    await this.#show(orders, third)
    await this.#restart()
    await this.#show(orders, third)
    unwatch()
    this.#display.endLive()
    const done = await orders.stop()
    this.#orders = undefined
    return done
  }

  async #killLeader(client: Client, orders: OrderStream): Promise<void> {
    const leaderId = await clusterOf(client).waitForLeader()
    const victim = this.#nodes.find(({ ready }) => ready.nodeId === leaderId)
    if (!victim) throw new QuorumliteError('NO_LEADER', `node ${leaderId} is not part of this demo`)
    orders.resetGapMs()
    await victim.kill()
    this.#display.step(`killed node ${leaderId}, the leader, with SIGKILL`)
    await orders.until(
      ({ acknowledged, leaderId: now }) => acknowledged > 0 && now !== leaderId && now !== 0,
      RECOVERY_TIMEOUT_MS,
    )
    const gapMs = Math.round(orders.resetGapMs())
    const newLeader = orders.latest?.leaderId ?? 0
    this.#display.good(
      `writes were interrupted for ${gapMs} ms; node ${newLeader} is the new leader`,
    )
  }

  async #restart(): Promise<void> {
    const i = this.#nodes.findIndex(({ running }) => !running)
    await this.#startNode(i)
    this.#display.good(
      'the killed node has restarted and is catching up from its log and its peers',
    )
  }

  async #show(orders: OrderStream, ms: number): Promise<void> {
    await pause(ms, undefined, { signal: this.#settings.io.signal })
    const { latest } = orders
    if (latest && !process.stdout.isTTY) this.#display.live(describe(orders), true)
  }

  #showProgress(orders: OrderStream): void {
    this.#display.live(describe(orders))
  }

  #printHowToConnect(): void {
    const connectTo = `--connect ${this.#settings.peers[0]} --secret ${this.#secretFile}`
    this.#display.title('The cluster is still running')
    this.#display.plain(`quorumlite status ${connectTo}`)
    this.#display.plain(
      `quorumlite sql ${connectTo} --db ${DATABASE} 'select count(*) from placed_order'`,
    )
    this.#display.plain(`quorumlite archive list ${this.#archive}`)
    const pids = this.#nodes.map(({ ready }) => ready.pid).join(' ')
    this.#display.plain(
      `to stop the cluster, run 'kill ${pids}'; its files are in ${this.#directory}`,
    )
  }

  async #cleanUp(): Promise<void> {
    await Promise.all(this.#nodes.filter(({ running }) => running).map((node) => node.stop()))
    rmSync(this.#directory, { recursive: true, force: true })
  }
}

function describe(orders: OrderStream): string {
  const { latest } = orders
  if (!latest) return ''
  if (latest.acknowledged === 0)
    return `no orders acknowledged for ${(latest.silentMs / 1000).toFixed(1)} s`
  const perSecond = String(latest.acknowledged * 4).padStart(6)
  const p50 = latest.p50Ms.toFixed(1).padStart(6)
  const p99 = latest.p99Ms.toFixed(1).padStart(6)
  const total = String(orders.acknowledged).padStart(7)
  return `${perSecond} orders/s   p50 ${p50} ms   p99 ${p99} ms   leader ${latest.leaderId}   ${total} total`
}
