// Options and output that the commands of the archive share.

import type { Command, OptionValues } from '@commander-js/extra-typings'
import type { ProgressOptions } from '@quorumlite/archive'
import type { CommandIo } from './command-types.ts'
import { integer } from './option-parsers.ts'
import { describeProgress } from './parse-size.ts'

export const URL_HELP = `URL is s3://BUCKET/PATH, file:///PATH or a path. For another store than AWS,
add ?endpoint=https://HOST. Credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, from
AWS_PROFILE, or from the role of the pod, container or instance. HTTPS_PROXY is honoured. See
docs/guides/archive-stores.md.`

export const EVERY_HELP = 'how often new commits are uploaded (default: 1s)'
export const LTX_EVERY_HELP = 'how often changed databases get a file for Litestream (default: 1m)'
export const KEEP_HELP = 'how far back any state can be restored, or forever (default: 30d)'
export const VERIFY_EVERY_HELP =
  'how often all that the latest state needs is read, and repaired if damaged, or never (default: 1d)'
export const SINGLE_ARCHIVER_HELP =
  'states that nothing else writes to the URL; needed for a store without conditional writes or hard links'

export const KEYS_HELP = "the keys of an encrypted archive: see 'quorumlite archive keys'"

/** Parses the value of `--keys` or `--archive-keys` as the option `keys`. */
export function keyFile(file: string): { readonly file: string } {
  return { file }
}

export type PointFlags = { at?: string; timeline?: string; databaseId?: number }

/** Adds the options that choose a state of the past. */
export function withPointFlags<Args extends unknown[], Flags extends OptionValues>(
  command: Command<Args, Flags>,
): Command<Args, Flags & PointFlags> {
  command
    .option(
      '--at <TIME>',
      "like '10 minutes ago', '2026-11-02 14:05' (local), 2026-11-02T13:05:00Z, or the log index '#4711' (default: the latest)",
    )
    .option(
      '--timeline <TIMELINE>',
      "if several have that time: an id of 'quorumlite archive list'",
    )
    .option(
      '--database-id <N>',
      'if several databases have had the name',
      integer(1, Number.MAX_SAFE_INTEGER),
    )
  return command as Command<Args, Flags & PointFlags>
}

export function showProgress({ progress, signal }: CommandIo): ProgressOptions {
  return {
    signal,
    onProgress: ({ phase, bytes, bytesTotal }) => {
      if (bytesTotal > 0) progress(describeProgress(phase, bytes, bytesTotal))
    },
  }
}
