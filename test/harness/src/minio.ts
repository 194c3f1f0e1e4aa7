// MinIO and Litestream, the reference implementations for the archive. Both are taken from PATH:
// micromamba create -p DIR -c conda-forge minio-server litestream

import { execFile, spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freeAddresses } from 'quorumlite'
import { Subprocess } from './subprocess.ts'
import { makeDirectory, removeDirectory } from './temporary-directory.ts'
import { until } from './wait.ts'

/** Undefined if the program is not installed. */
export function versionOf(program: 'minio' | 'litestream'): string | undefined {
  const { status, stdout } = spawnSync(program, [program === 'minio' ? '--version' : 'version'])
  return status === 0 ? stdout.toString().split('\n')[0] : undefined
}

/** A server on loopback with one empty bucket. */
export class Minio implements AsyncDisposable {
  readonly address: string
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string } = {
    accessKeyId: 'quorumlite',
    secretAccessKey: randomUUID(),
  }
  readonly #directory = makeDirectory('minio')
  readonly #process: Subprocess

  static async start(): Promise<Minio> {
    const minio = new Minio((await freeAddresses(1))[0]!)
    const health = `http://${minio.address}/minio/health/cluster`
    try {
      await until(async () => {
        if (!minio.#process.running) throw minio.#process.error('has exited')
        return (await fetch(health).catch(() => undefined))?.ok
      }, 'MinIO to start')
    } catch (error) {
      await minio[Symbol.asyncDispose]()
      throw error
    }
    return minio
  }

  private constructor(address: string) {
    this.address = address
    // A directory is a bucket.
    mkdirSync(join(this.#directory, 'bucket'))
    const env = {
      PATH: process.env['PATH'],
      HOME: this.#directory,
      MINIO_ROOT_USER: this.credentials.accessKeyId,
      MINIO_ROOT_PASSWORD: this.credentials.secretAccessKey,
      MINIO_BROWSER: 'off',
      MINIO_UPDATE: 'off',
    }
    const args = ['server', this.#directory, '--address', address, '--quiet']
    this.#process = new Subprocess(['minio', ...args], { env })
  }

  /** For programs that are to use it. */
  get environment(): Record<string, string> {
    return {
      AWS_ACCESS_KEY_ID: this.credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: this.credentials.secretAccessKey,
      AWS_SESSION_TOKEN: '',
      // Litestream 0.5.10 fails with one, even without TLS.
      AWS_CA_BUNDLE: '',
      AWS_EC2_METADATA_DISABLED: 'true',
    }
  }

  url(path: string, address: string = this.address): string {
    return `s3://bucket/${path}?endpoint=http://${address}&region=us-east-1`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.kill()
    removeDirectory(this.#directory)
  }
}

export async function litestreamRestore(
  url: string,
  path: string,
  environment: Record<string, string>,
  ...options: string[]
): Promise<void> {
  const env = { ...process.env, ...environment }
  await promisify(execFile)('litestream', ['restore', ...options, '-o', path, url], { env }).catch(
    (cause: Error & { stdout: string }) => {
      throw new Error(cause.message + cause.stdout, { cause })
    },
  )
}
