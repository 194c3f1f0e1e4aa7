// @quorumlite/run: runs a program on one machine of a cluster, and replicates its directory.

export type { Log } from './log.ts'
