// @quorumlite/transport: authenticated peers and framed channels between them.

export * from './address.ts'
export type { ByteStream, ByteStreamEvents } from './byte-stream.ts'
export { DialError, SelfDialError } from './dial-error.ts'
export { createFramedChannel } from './framed-channel.ts'
export {
  acceptHandshake,
  type AcceptOptions,
  type Credential,
  type FindToken,
  type HandshakeResult,
  type InitiatedHandshake,
  type HandshakeSide,
  initiateHandshake,
  type InitiateOptions,
} from './handshake/handshake.ts'
export { acceptRelay, createRelayedChannel, pipeFrames, requestRelay } from './handshake/relay.ts'
export { ScramKeys, tokenIdOf } from './keys/scram.ts'
export {
  generateKey,
  isKeyFile,
  KEY_SOURCE_RULE,
  type KeyKind,
  type KeySource,
  loadKeys,
} from './keys/key-format.ts'
export { isValidKeyRotation, signKeyRotation } from './libp2p/key-rotation-record.ts'
export { createPrivateFile, replacePrivateFile } from './keys/private-file.ts'
export { generateJoinToken, generateToken, loadJoinToken, loadToken } from './keys/token.ts'
export {
  addSecret,
  createSecretFile,
  fingerprintOf,
  generateSecret,
  generateSecretFrom,
  loadSecret,
  loadSecrets,
  retireSecret,
  storeSecrets,
} from './keys/secret.ts'
export { openSecretRing, SecretRing } from './keys/secret-ring.ts'
export type { Identity } from './libp2p/identity.ts'
export { createIdentity, loadOrCreateIdentity, openLibp2pTransport } from './libp2p/load-libp2p.ts'
export * from './limits.ts'
export { dialLocally, listenLocally, type LocalSocket, readSocketKey } from './local-socket.ts'
export type { Peer, PeerConnectionsOptions } from './peers/peer-options.ts'
export { createPeerConnections, type PeerConnections } from './peers/peer-connections.ts'
export { resolveAddress } from './dns/resolve-address.ts'
export {
  type Channel,
  CLIENT_PROTOCOL,
  type Dialer,
  DISCOVERY_PROTOCOL,
  JOIN_PROTOCOL,
  NODE_KEYS_PROTOCOL,
  type OpenOptions,
  RAFT_PROTOCOL,
  RELAY_PROTOCOL,
  SNAPSHOT_PROTOCOL,
  TIMELINE_PROTOCOL,
  type Transport,
} from './transport-types.ts'
export { findTimelineConflict } from './handshake/timeline-check.ts'
