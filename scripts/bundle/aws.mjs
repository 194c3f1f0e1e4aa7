// The task `bundle` of @quorumlite/archive. The credential providers of the AWS SDK are two dozen
// packages of 15 MB. They depend on each other by ranges, whose later versions refuse Node 20.

import { resolve } from 'node:path'
import { writeBundle } from './write-bundle.mjs'

await writeBundle(resolve('bundle'), {
  input: resolve('dist/vendor/aws.js'),
  resolve: {
    mainFields: ['module', 'main'],
    conditionNames: ['module', 'node', 'import', 'default'],
  },
  transform: {
    // The warning is about versions of the SDK that are not in this bundle.
    define: { 'process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED': '"true"' },
  },
})
