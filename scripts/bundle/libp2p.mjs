// The task `bundle` of @quorumlite/transport. libp2p has a hundred packages, which take half a
// second to load in each thread. Some of them do not install on Node 20.

import { join, resolve } from 'node:path'
import { writeBundle } from './write-bundle.mjs'

const GLOBALS = join(import.meta.dirname, 'libp2p-globals.mjs')

await writeBundle(resolve('bundle'), {
  input: [resolve('dist/vendor/libp2p.js'), resolve('dist/vendor/libp2p-keys.js')],
  plugins: [keepLocksLocal()],
  transform: {
    inject: {
      // Fake timers in the tests of a service replace the global ones, and would stop connections.
      setTimeout: ['node:timers', 'setTimeout'],
      clearTimeout: ['node:timers', 'clearTimeout'],
      setInterval: ['node:timers', 'setInterval'],
      clearInterval: ['node:timers', 'clearInterval'],
      queueMicrotask: [GLOBALS, 'queueMicrotask'],
      // Node 20 lacks it, and a polyfill would change the `Promise` of the service.
      'Promise.withResolvers': [GLOBALS, 'withResolvers'],
    },
  },
})

/**
 * A plugin that replaces the part of mortice that grants locks to other threads and processes. It
 * listens on `node:cluster` and a BroadcastChannel for good, although the peer store, its only
 * user, locks within one thread.
 */
function keepLocksLocal() {
  return {
    name: 'keep-locks-local',
    load: {
      filter: { id: /mortice[\\/]dist[\\/]src[\\/]node\.js$/ },
      handler: () => 'export default () => new EventTarget()',
    },
  }
}
