/**
 * The client-only subset of `quorumlite`, for processes that do not run a node. It is plain
 * JavaScript, so it can be bundled, for example into a serverless function. It uses the same types
 * as `quorumlite`.
 *
 * @module quorumlite/client
 */

export { OutcomeUnknownError, real, sql, StreamError, WriteError } from '@quorumlite/client'
export { OptionError, QuorumliteError } from '@quorumlite/wire'
export { connect } from './connect-without-sqlite.ts'
