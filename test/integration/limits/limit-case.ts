import type { Client } from '@quorumlite/client'
import type { InlineCluster, InlineClusterOptions } from '../../support/inline-cluster.ts'
import type { RawClient } from '../../support/raw-client.ts'

/** Drives one entry of docs/reference/limits.md past its limit. */
export interface LimitCase {
  /** The default in the code, in bytes, milliseconds or as a count. The page has to state the same. */
  readonly value: number
  /** For example a lower limit, if the default takes too long to reach. */
  readonly cluster?: Partial<InlineClusterOptions>
  /** Rejects with the error that the page names. If it names none, this checks the effect and resolves. */
  readonly exceed: (scene: Scene) => Promise<unknown>
}

/** By the name of the limit. */
export type LimitCases = Readonly<Record<string, LimitCase>>

/** A cluster with an empty table `t(v)`. Time passes only within `cluster.run` and `cluster.until`. */
export interface Scene {
  readonly cluster: InlineCluster
  readonly client: Client
  /** Opens a stream to the leader, as a new peer. Without a token it proves the cluster secret. */
  readonly openRaw: (token?: string) => Promise<RawClient>
}
