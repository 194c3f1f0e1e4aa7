// @module-tag posix
import { hasPostgres } from '@quorumlite/harness/postgres-server'
import { describe } from 'vitest'
import { commandCases } from './command-cases.ts'
import { lossCases } from './loss-cases.ts'
import { schemaCases } from './schema-cases.ts'
import { serversForSuite } from './servers.ts'
import { statementCases } from './statement-cases.ts'
import { valueCases } from './value-cases.ts'

describe.skipIf(!hasPostgres())('an import from PostgreSQL', () => {
  const servers = serversForSuite()
  valueCases(servers)
  schemaCases(servers)
  lossCases(servers)
  statementCases(servers)
  commandCases(servers)
})
