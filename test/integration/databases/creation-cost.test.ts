import { expect, onTestFinished, test, vi } from 'vitest'
import { Databases } from '../../../packages/core/sql/src/databases/databases.ts'
import { useSharedCluster } from '../../support/shared-cluster.ts'

const run = useSharedCluster(41)

test('creating or copying a database does not visit the others', () =>
  run(async ({ client, db }) => {
    const visits = vi.spyOn(Databases.prototype, 'stores')
    onTestFinished(() => visits.mockRestore())
    for (let i = 0; i < 10; i++) {
      await client.createDatabase(`new-${i}`)
      await client.copyDatabase(db.name, `copy-${i}`)
    }
    // Status reports and other periodic work visit all databases.
    expect(visits.mock.calls.length).toBeLessThan(10)
  }))
