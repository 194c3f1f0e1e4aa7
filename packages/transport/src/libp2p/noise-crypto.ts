import {
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  type JsonWebKey,
  type KeyObject,
} from 'node:crypto'
import type { ICryptoInterface } from '@chainsafe/libp2p-noise'
import { defaultCrypto } from '@quorumlite/transport/vendor/libp2p'

/** OpenSSL key objects by the raw private keys that Noise uses. */
const privateKeys = new WeakMap<object, KeyObject>()

/**
 * Cryptography for Noise. The default converts every key to DER. OpenSSL 3 needs ten times as long
 * to parse it as to use it, three times at each end of a new connection.
 */
export const noiseCrypto: ICryptoInterface = {
  ...defaultCrypto,

  generateX25519KeyPair() {
    const key = generatePrivateKey()
    const { x = '', d = '' } = key
    const privateKey = Buffer.from(d, 'base64url')
    privateKeys.set(privateKey, createPrivateKey({ key, format: 'jwk' }))
    return { publicKey: Buffer.from(x, 'base64url'), privateKey }
  },

  generateX25519SharedKey(ownBytes, peerBytes) {
    const privateKey = privateKeys.get(ownBytes)
    if (!privateKey) return defaultCrypto.generateX25519SharedKey(ownBytes, peerBytes)
    const x = Buffer.from(peerBytes.subarray()).toString('base64url')
    const publicKey = createPublicKey({ key: { kty: 'OKP', crv: 'X25519', x }, format: 'jwk' })
    return diffieHellman({ privateKey, publicKey })
  },
}

/**
 * Lets the generator export the key. A later `KeyObject.export` can deadlock the thread: it holds
 * the lock of the key while it allocates, and a garbage collection of the finished generator takes
 * the same lock.
 */
function generatePrivateKey(): JsonWebKey {
  const jwk = { format: 'jwk' }
  const pair = generateKeyPairSync('x25519', { publicKeyEncoding: jwk, privateKeyEncoding: jwk })
  // Node's types lack this encoding.
  return pair.privateKey as unknown as JsonWebKey
}
