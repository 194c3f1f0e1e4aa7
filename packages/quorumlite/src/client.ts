/**
 * The part of `quorumlite` that a process without a node needs. It is plain JavaScript, so it can
 * be bundled, as for a serverless function. Its types are those of `quorumlite`.
 *
 * @module quorumlite/client
 */

export { OutcomeUnknownError, real, sql, StreamError, WriteError } from '@quorumlite/client'
export { OptionError, QuorumliteError } from '@quorumlite/wire'
export { connect } from './connect.ts'
