import type { NodeEvent } from '@quorumlite/node'
import type { ServiceDefinition } from '../services/service.ts'
import type { ArchiverTask } from './leader-archiver.ts'

export const ARCHIVER_SERVICE: ServiceDefinition<ArchiverTask, NodeEvent> = {
  name: 'archiver',
  load: async () => (await import('./leader-archiver.ts')).runLeaderArchiver,
}
