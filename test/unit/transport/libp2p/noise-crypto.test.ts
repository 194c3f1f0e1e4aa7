import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { defaultCrypto } from '@chainsafe/libp2p-noise/crypto'
import { Uint8ArrayList } from 'uint8arraylist'
import { expect, it } from 'vitest'
import { noiseCrypto } from '../../../../packages/core/transport/src/libp2p/noise-crypto.ts'

it('computes the same shared keys as the default implementation of Noise', () => {
  const ours = noiseCrypto.generateX25519KeyPair()
  const theirs = defaultCrypto.generateX25519KeyPair()
  const expected = defaultCrypto.generateX25519SharedKey(theirs.privateKey, ours.publicKey)
  const agree = (privateKey: Uint8Array, publicKey: Uint8Array): Uint8Array =>
    noiseCrypto.generateX25519SharedKey(privateKey, publicKey)
  expect(agree(ours.privateKey, theirs.publicKey)).toEqual(expected)
  const list = new Uint8ArrayList(theirs.publicKey) as unknown as Uint8Array
  expect(agree(ours.privateKey, list)).toEqual(expected)
  // A key that this module has not created.
  expect(agree(theirs.privateKey, ours.publicKey)).toEqual(expected)
})

it('refuses a public key that leads to a predictable secret', () => {
  const { privateKey } = noiseCrypto.generateX25519KeyPair()
  expect(() => noiseCrypto.generateX25519SharedKey(privateKey, new Uint8Array(32))).toThrow()
})

it('generates keys without a deadlock while garbage is collected', () => {
  const script = fileURLToPath(new URL('../fixtures/generate-keys.mjs', import.meta.url))
  const { status } = spawnSync(process.execPath, ['--max-semi-space-size=1', script], {
    timeout: 200_000,
    killSignal: 'SIGKILL',
  })
  expect(status).toBe(0)
})
