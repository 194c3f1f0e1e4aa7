// The messages between the supervisor and the launcher process.

import type { SpawnOptions } from 'node:child_process'
import type { Exit } from './program.ts'

export interface StartRequest {
  readonly file: string
  readonly args: readonly string[]
  readonly options: Pick<SpawnOptions, 'env' | 'uid' | 'gid'>
}

/** `ready` comes once. A request is answered by `refused`, or by `started` and later `exited`. */
export type LauncherReport =
  | { readonly type: 'ready' }
  | { readonly type: 'refused'; readonly reason: string }
  | { readonly type: 'started'; readonly pid: number }
  | { readonly type: 'exited'; readonly exit: Exit }
