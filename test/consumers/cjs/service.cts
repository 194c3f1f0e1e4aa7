// CommonJS in TypeScript, with `module` set to `nodenext` and to `commonjs`.

import { open } from 'quorumlite'

export { recover } from 'quorumlite/admin'
export { backup } from 'quorumlite/archive'
export { liveQuery } from 'quorumlite/changes'
export { createTestDatabase } from 'quorumlite/testing'

export async function count(dataDir: string): Promise<number> {
  const service = await open({ dataDir })
  const [row] = await service.db.query<{ readonly n: number }>('select count(*) as n from job')
  await service.close()
  return row?.n ?? 0
}
