// A client stream through a third node, for a client that cannot reach its target. Each hop begins
// with a handshake of its own:
//
//   client                  relay                   target
//   Relay(target)     ->    Relay(target, client)   ->
//                     <-    Welcome                 <-    Welcome
//
// From then on the relay copies frames. Client and target run another handshake through it, so that
// the target checks the client's own credential. The relay is a member, and can read the frames.

import type { Clock } from '@quorumlite/runtime'
import type { RelayRequest } from '@quorumlite/wire'
import { type Channel, CLIENT_PROTOCOL } from '../transport-types.ts'
import { exchange, expectFrame } from './frame-exchange.ts'

/**
 * Asks the other end to relay the channel. Resolves when the channel leads to the target.
 *
 * @throws QuorumliteError the refusal, or TIMEOUT; the channel is closed then
 */
export function requestRelay(channel: Channel, request: RelayRequest, clock: Clock): Promise<void> {
  return exchange(channel, { clock }, async (frames) => {
    frames.sendFrame({ kind: 'relay', value: request })
    expectFrame((await frames.receive()).frame, 'welcome')
  })
}

/**
 * Answers `requestRelay` after `connect` has resolved. An error of `connect` is sent as the
 * refusal, and thrown.
 */
export function acceptRelay(
  channel: Channel,
  clock: Clock,
  connect: (request: RelayRequest) => Promise<void>,
): Promise<void> {
  return exchange(channel, { clock }, async (frames) => {
    await connect(expectFrame((await frames.receive()).frame, 'relay'))
    frames.sendFrame({ kind: 'welcome', value: {} })
  })
}

/** Copies frames from `from` as fast as `to` accepts them. Closes `to` when `from` closes. */
export function pipeFrames(from: Channel, to: Channel): void {
  const resume = (): void => from.resume()
  from.onFrame((frame) => {
    if (to.send(frame, 'free')) return
    from.pause()
    to.drained().then(resume, resume)
  })
  void from.closed.then((error) => (error ? to.abort(error) : to.close()))
}

/**
 * Wraps a channel to a relay, so that it looks like a client stream to the peer behind the relay.
 */
export function createRelayedChannel(
  channel: Channel,
  remotePeer: string,
  remoteAddress: string = channel.remoteAddress,
): Channel {
  return {
    remotePeer,
    remoteAddress,
    protocol: CLIENT_PROTOCOL,
    closed: channel.closed,
    send: (frame, afterwards) => channel.send(frame, afterwards),
    flush: () => channel.flush(),
    drained: () => channel.drained(),
    onFrame: (listener) => channel.onFrame(listener),
    limitFrames: (bytesMax) => channel.limitFrames(bytesMax),
    pause: () => channel.pause(),
    resume: () => channel.resume(),
    close: () => channel.close(),
    abort: (reason) => channel.abort(reason),
  }
}
