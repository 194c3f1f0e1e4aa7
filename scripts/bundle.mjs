// `npm run bundle`: the step after the compiler. A clone also runs without it, but starts slower; packed packages need it.

import { vendorClassicLevel, vendorLibp2p } from './vendor.mjs'
import { bundleWorker } from './worker-bundles.mjs'

await vendorLibp2p()
vendorClassicLevel()
await bundleWorker('node', 'host/replica-worker-entry.js')
await bundleWorker('sql', 'service/sql-worker-entry.js')
await bundleWorker('sql', 'reader/reader-thread-entry.js')
