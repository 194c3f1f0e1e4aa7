// Types and helpers of the transport conformance suite.

import assert from 'node:assert'
import { QuorumliteError } from '@quorumlite/wire'
import type { Channel, Transport } from '@quorumlite/transport'

/** A network of the implementation under test. */
export interface TransportHarness extends AsyncDisposable {
  /** Creates a process that listens. */
  createTransport(): Promise<Transport>
  /** An address, with `/p2p/`, where no process listens. */
  readonly refusingAddress: string
  /** The same endpoint as `address`, with the id of a peer that does not exist. */
  withOtherPeerId(address: string): string
  withoutPeerId(address: string): string
  /** Runs the network until `promise` settles. Rejects after a timeout. */
  settle<T>(promise: Promise<T>): Promise<T>
  /** Runs the network until `condition` holds. Rejects after a timeout. */
  until(condition: () => boolean): Promise<void>
  /** Runs the network until all sent data have arrived. */
  quiesce(): Promise<void>
}

export interface TransportContractCase {
  readonly name: string
  readonly run: (harness: TransportHarness) => Promise<void>
}

export const PROTOCOL = '/quorumlite/contract/1'

export interface Pair {
  readonly dialer: Transport
  readonly target: Transport
  /** The two ends of one channel. */
  readonly local: Channel
  readonly remote: Channel
}

/** Two processes and a channel between them. */
export async function openPair(harness: TransportHarness): Promise<Pair> {
  const dialer = await harness.createTransport()
  const target = await harness.createTransport()
  const { local, remote } = await openChannel(harness, dialer, target)
  return { dialer, target, local, remote }
}

/** Opens another channel. `target` must not receive other channels of this protocol meanwhile. */
export async function openChannel(
  harness: TransportHarness,
  dialer: Transport,
  target: Transport,
  protocol: string = PROTOCOL,
): Promise<{ local: Channel; remote: Channel }> {
  const accepted: Channel[] = []
  await target.handle(protocol, (channel) => accepted.push(channel))
  const local = await harness.settle(dialer.open(target.addresses[0]!, protocol))
  await harness.until(() => accepted.length === 1)
  return { local, remote: accepted[0]! }
}

/** Collects the frames that arrive. They belong to the listener, so they are not copied. */
export function collect(channel: Channel): Uint8Array[] {
  const frames: Uint8Array[] = []
  channel.onFrame((frame) => frames.push(frame))
  return frames
}

export function text(frames: readonly Uint8Array[]): string[] {
  return frames.map((frame) => Buffer.from(frame).toString())
}

/** Deterministic bytes that depend on position and seed. */
export function pattern(length: number, seed: number): Uint8Array {
  const bytes = new Uint8Array(length)
  let state = seed | 1
  for (let i = 0; i < length; i++) {
    state = (Math.imul(state, 1664525) + 1013904223) | 0
    bytes[i] = state >>> 24
  }
  return bytes
}

export function assertSameBytes(actual: Uint8Array | undefined, expected: Uint8Array): void {
  assert(actual !== undefined, 'a frame is missing')
  assert.equal(actual.byteLength, expected.byteLength)
  assert(Buffer.compare(actual, expected) === 0, 'a frame arrives unchanged')
}

/** Asserts that `promise` rejects with this code, and returns the error. */
export async function rejection(
  harness: TransportHarness,
  promise: Promise<unknown>,
  code: string,
): Promise<QuorumliteError> {
  const error = await harness.settle(
    promise.then(
      () => undefined,
      (reason: unknown) => reason,
    ),
  )
  assert(error instanceof QuorumliteError, `expected ${code}, got ${String(error)}`)
  assert.equal(error.code, code)
  return error
}
