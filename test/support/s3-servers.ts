// Real S3 servers on loopback, each with one empty bucket. The programs are taken from PATH:
// micromamba create -p DIR -c conda-forge minio-server seaweedfs rclone

import { spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CreateBucketCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3'
import type { S3Credentials } from '@quorumlite/archive'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { untilSucceeds } from '@quorumlite/harness/wait'
import { freeAddresses } from 'quorumlite'

export interface S3Server extends AsyncDisposable {
  readonly credentials: S3Credentials
  url(path: string): string
}

const credentials = { accessKeyId: 'quorumlite', secretAccessKey: randomUUID() }

export function isInstalled(program: 'weed' | 'rclone'): boolean {
  return spawnSync(program, ['version']).status === 0
}

export async function startRclone(): Promise<S3Server> {
  const directory = makeDirectory('rclone')
  const [address] = await freeAddresses(1)
  const key = `${credentials.accessKeyId},${credentials.secretAccessKey}`
  mkdirSync(join(directory, 'buckets'))
  const args = ['serve', 's3', 'buckets', '--addr', address!, '--auth-key', key]
  return start('rclone', args, directory, address!)
}

export async function startSeaweed(): Promise<S3Server> {
  const directory = makeDirectory('seaweed')
  const addresses = await freeAddresses(8)
  const ports = ['s3', 'master', 'volume', 'filer']
    .flatMap((part) => [`-${part}.port`, `-${part}.port.grpc`])
    .map((flag, i) => `${flag}=${addresses[i]!.split(':')[1]}`)
  const keys = { accessKey: credentials.accessKeyId, secretKey: credentials.secretAccessKey }
  const identities = [{ name: 'test', credentials: [keys], actions: ['Admin'] }]
  writeFileSync(join(directory, 's3.json'), JSON.stringify({ identities }))
  const args = [
    ['-logtostderr', 'server', '-dir=.', '-s3', '-s3.config=s3.json', '-s3.port.iceberg=0'],
    ['-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-s3.ip.bind=127.0.0.1', '-master.telemetry=false'],
    ['-filer.localSocket=filer.sock', '-s3.localSocket=s3.sock', '-master.peers=none'],
    ['-master.volumeSizeLimitMB=1024', '-volume.max=32', '-volume.minFreeSpace=0'],
  ]
  return start('weed', [...args.flat(), ...ports], directory, addresses[0]!)
}

async function start(
  program: string,
  args: readonly string[],
  directory: string,
  address: string,
): Promise<S3Server> {
  // A new master of SeaweedFS waits 15 s before it creates a second volume.
  const oneVolume = { WEED_MASTER_VOLUME_GROWTH_COPY_1: '1' }
  const env = { PATH: process.env['PATH'], HOME: directory, TMPDIR: directory, ...oneVolume }
  const child = new Subprocess([program, ...args], { cwd: directory, env })
  const stop = async (): Promise<void> => {
    await child.kill()
    removeDirectory(directory)
  }
  const client = new S3Client({
    endpoint: `http://${address}`,
    region: 'us-east-1',
    forcePathStyle: true,
    credentials: { ...credentials },
    defaultsMode: 'standard',
    maxAttempts: 1,
    requestChecksumCalculation: 'WHEN_REQUIRED',
    requestHandler: { socketTimeout: 20_000 },
  })
  const Bucket = 'bucket'
  const createBucket = (): Promise<unknown> =>
    client.send(new CreateBucketCommand({ Bucket })).catch((error: Error) => {
      // An earlier attempt may have created the bucket.
      if (!error.name.startsWith('BucketAlready')) throw error
    })
  const put = (): Promise<unknown> =>
    client.send(new PutObjectCommand({ Bucket, Key: 'ready', Body: 'yes' }))
  try {
    await untilSucceeds(createBucket, { timeout: 120_000, interval: 100 })
    // SeaweedFS answers before it has a volume for objects.
    await untilSucceeds(put, { timeout: 120_000, interval: 100 })
  } catch (error) {
    await stop()
    throw error
  }
  return {
    credentials,
    url: (path) => `s3://bucket/${path}?endpoint=http://${address}`,
    [Symbol.asyncDispose]: stop,
  }
}
