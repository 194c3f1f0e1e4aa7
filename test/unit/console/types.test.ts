// `npm run types` checks this file.

import { expectTypeOf, test } from 'vitest'
import type {
  OwnGrants as ReadGrants,
  Resources,
} from '../../../packages/extensions/console/src/api/types.ts'
import type {
  Me,
  PrincipalList,
  TokenList,
} from '../../../packages/extensions/http/src/api/access.ts'
import type { ActivityList } from '../../../packages/extensions/http/src/api/activity.ts'
import type { ArchiveList } from '../../../packages/extensions/http/src/api/archive.ts'
import type {
  ClusterState,
  FigureList,
  SlowStatementList,
} from '../../../packages/extensions/http/src/api/cluster.ts'
import type {
  DatabaseList,
  OwnGrants,
} from '../../../packages/extensions/http/src/api/databases.ts'
import type { FleetPlan, FleetState } from '../../../packages/extensions/http/src/api/fleet.ts'
import type { StatementList } from '../../../packages/extensions/http/src/api/statements.ts'

interface Schemas {
  fleet: typeof FleetState
  'fleet/plan': typeof FleetPlan
  me: typeof Me
  cluster: typeof ClusterState
  'cluster/figures': typeof FigureList
  activity: typeof ActivityList
  'slow-statements': typeof SlowStatementList
  statements: typeof StatementList
  databases: typeof DatabaseList
  principals: typeof PrincipalList
  tokens: typeof TokenList
  archive: typeof ArchiveList
}

type Responses = { [Path in keyof Schemas]: NonNullable<Schemas[Path]['~types']>['output'] }

test('the schemas of the gateway have all that the console reads', () => {
  expectTypeOf<Responses>().toExtend<Resources>()
  expectTypeOf<NonNullable<(typeof OwnGrants)['~types']>['output']>().toExtend<ReadGrants>()
})
