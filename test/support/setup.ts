// Runs before each test file.

import fc from 'fast-check'
import { SEED } from './seed.ts'

fc.configureGlobal({ seed: SEED })

// A test without credentials must not ask the metadata service of a cloud for some.
process.env['AWS_EC2_METADATA_DISABLED'] = 'true'
