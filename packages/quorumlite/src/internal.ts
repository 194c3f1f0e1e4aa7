// What the CLI needs in addition to the public API. The published package does not export this.

// Without this import, the bundler would split the modules of `open` into more files, and
// importing `quorumlite` would take longer.
import './open.ts'

export { describeFailure } from './archive/describe-failure.ts'
export { toGatewayLogger } from './gateway/gateway-logger.ts'
export { withAbsolutePaths } from './process/absolute-paths.ts'
export { awaitDescriptors } from './process/descriptor-wait.ts'
export { followOwner, type OwnerState } from './process/directory-owner.ts'
export { startNodeWithServices } from './process/node-with-services.ts'
export { knownAddresses } from './services/in-process-transport.ts'
export { secretOf } from './options/secret-option.ts'
