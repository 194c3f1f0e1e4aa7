import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '../leftovers.ts'

const SIZE = '2G'

/** An ext4 file system in a file, mounted through a loop device, whose writes can be made to hang. Needs Linux and root. */
export class FreezableDisk implements Disposable {
  readonly path: string
  readonly #directory: string
  #isFrozen = false

  private constructor(directory: string) {
    this.#directory = directory
    this.path = join(directory, 'mount')
  }

  /** Undefined if this system or user cannot mount one. */
  static mount(): FreezableDisk | undefined {
    const disk = new FreezableDisk(makeDirectory('disk'))
    const image = join(disk.#directory, 'image')
    try {
      mkdirSync(disk.path)
      run('mkfs.ext4', '-q', image, SIZE)
      run('mount', '-o', 'loop', image, disk.path)
    } catch {
      removeDirectory(disk.#directory)
      return undefined
    }
    process.prependOnceListener('exit', disk.#unmount)
    return disk
  }

  /** Processes that write to a frozen file system cannot even be killed. So a detached one thaws it in any case. */
  freeze(atMostMs: number): void {
    const script = `sleep ${Math.ceil(atMostMs / 1000)}; fsfreeze --unfreeze "$0"`
    spawn('sh', ['-c', script, this.path], { detached: true, stdio: 'ignore' }).unref()
    this.#isFrozen = true
    run('fsfreeze', '--freeze', this.path)
  }

  thaw(): void {
    if (!this.#isFrozen) return
    this.#isFrozen = false
    spawnSync('fsfreeze', ['--unfreeze', this.path])
  }

  [Symbol.dispose](): void {
    process.off('exit', this.#unmount)
    this.#unmount()
    removeDirectory(this.#directory)
  }

  readonly #unmount = (): void => {
    this.thaw()
    run('umount', '--lazy', this.path)
  }
}

function run(command: string, ...args: string[]): void {
  execFileSync(command, args, { stdio: 'ignore' })
}
