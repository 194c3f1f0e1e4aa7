import type { PageStore } from '@quorumlite/sqlite'
import type { ConnectionOwner } from '../execution/connection-budget.ts'
import type { CloneOrigin } from '../protocol/page-messages.ts'
import type { ConnectionPool } from '../reader/connection-pool.ts'
import type { DatabaseWriter } from '../writer/database-writer.ts'

export interface Database extends ConnectionOwner {
  readonly name: string
  readonly store: PageStore
  readonly writer: DatabaseWriter
  readonly readers: ConnectionPool
  readonly origin: CloneOrigin | undefined
}
