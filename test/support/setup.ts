// Runs before each test file.

import fc from 'fast-check'
import { SEED } from './seed.ts'

fc.configureGlobal({ seed: SEED })

// A test without credentials must not ask the metadata service of a cloud for some.
process.env['AWS_EC2_METADATA_DISABLED'] = 'true'
// The archive honours proxies, which cannot reach the stores that tests start on loopback.
process.env['no_proxy'] = `127.0.0.1,${process.env['no_proxy'] ?? process.env['NO_PROXY'] ?? ''}`
