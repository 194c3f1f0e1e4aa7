import type { DeviceStorage } from '@quorumlite/sync'
import { memory } from '@quorumlite/sync/node'
import type { FileName } from '../../../packages/extensions/sync/src/api/storage.ts'

/** Copies the files of a closed device, as a backup does. */
export async function copyFiles(
  source: DeviceStorage,
  name: string,
  target: DeviceStorage = memory(),
  files: readonly FileName[] = ['queue', 'data-0', 'data-1'],
): Promise<DeviceStorage> {
  const [from, to] = [await source.open(name), await target.open(name)]
  for (const file of files) {
    await to.remove(file)
    const [a, b] = [await from.connect(file), await to.connect(file)]
    const [version] = (await a.run('pragma user_version')).rows[0] as [number]
    await b.runScript(`pragma user_version = ${version}`)
    const schema = await a.run('select type, name, sql from sqlite_schema where sql not null')
    for (const [type, table, sql] of schema.rows as [string, string, string][]) {
      await b.run(sql)
      const { columns, rows } = await a.run(
        `select _rowid_ as _rowid_, * from "${type === 'table' ? table : 'sqlite_schema'}"`,
      )
      if (type === 'table' && rows.length > 0)
        await b.runMany(
          `insert into "${table}" (${columns.join()}) values (${columns.map(() => '?').join()})`,
          rows,
        )
    }
    await Promise.all([a.close(), b.close()])
  }
  await Promise.all([from.close(), to.close()])
  return target
}
