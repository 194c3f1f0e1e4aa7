import { createPublicKey, diffieHellman, generateKeyPairSync, type KeyObject } from 'node:crypto'
import type { ICryptoInterface } from '@chainsafe/libp2p-noise'
import { defaultCrypto } from '../vendor/libp2p.ts'

/** OpenSSL key objects by the raw private keys that Noise uses. */
const privateKeys = new WeakMap<object, KeyObject>()

/**
 * Cryptography for Noise. The default converts every key to DER. OpenSSL 3 needs ten times as long to parse it as to use it,
 * three times at each end of a new connection.
 */
export const noiseCrypto: ICryptoInterface = {
  ...defaultCrypto,

  generateX25519KeyPair() {
    const key = generateKeyPairSync('x25519').privateKey
    const { x = '', d = '' } = key.export({ format: 'jwk' })
    const privateKey = Buffer.from(d, 'base64url')
    privateKeys.set(privateKey, key)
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
