// Runs before each test file.

import fc from 'fast-check'
import { afterAll, vi } from 'vitest'
// A module of its own is loaded once in a process, whereas this file runs again for each test file.
import './fast-byte-equality.ts'
import { SEED } from './seed.ts'

fc.configureGlobal({ seed: SEED })

// The next file may run in the same process.
afterAll(() => void vi.restoreAllMocks())

// A test without credentials must not ask the metadata service of a cloud for some.
process.env['AWS_EC2_METADATA_DISABLED'] = 'true'
// The archive honours proxies, which cannot reach the stores that tests start on loopback.
process.env['no_proxy'] = `127.0.0.1,${process.env['no_proxy'] ?? process.env['NO_PROXY'] ?? ''}`
