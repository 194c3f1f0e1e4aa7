import { type ClusterLoad, DATABASES_MAX } from '@quorumlite/wire'

/** How much of each resource a cluster uses, from 0 to 1. */
export interface Fill {
  /** The highest of the three. */
  readonly fill: number
  /** The size of the databases, against that and the free disk space of the leader together. */
  readonly disk: number
  /** The number of databases, against the 10,000 that a cluster can have. */
  readonly count: number
  /**
   * The share of the last 15 minutes in which the leader has run SQL or has handled requests,
   * whichever is more.
   */
  readonly busy: number
}

export interface Load extends Pick<ClusterLoad, 'databases' | 'pages' | 'roomPages' | 'busy'> {
  /** Simulations of the planner raise this limit. */
  readonly databasesMax?: number | undefined
}

export function fillOf(load: Load): Fill {
  const { databases, databasesMax = DATABASES_MAX, pages, roomPages = Infinity, busy } = load
  const disk = pages / (pages + roomPages) || 0
  const count = databases / databasesMax
  return { fill: Math.max(disk, count, busy), disk, count, busy }
}
