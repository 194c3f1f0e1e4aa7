// `npm run bundle`: the step after the compiler. A clone also runs without it, but starts slower; packed packages need it.

import { vendorClassicLevel, vendorLibp2p } from './vendor.mjs'
import { bundleWorkers } from './worker-bundles.mjs'

await vendorLibp2p()
vendorClassicLevel()
await bundleWorkers('node', ['host/replica-worker-entry.js'])
await bundleWorkers('sql', ['service/sql-worker-entry.js', 'reader/reader-thread-entry.js'])
