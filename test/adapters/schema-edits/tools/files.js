import { migrate } from 'quorumlite'

/** Applies the SQL that `generate` returns for two versions of the columns with `migrate`. */
export function withFiles(db, generate) {
  const applied = []
  const apply = async (before, after, { appended = '', allowsLoss } = {}) => {
    const next = {
      name: `${applied.length}.sql`,
      sql: `${await generate(before, after)}\n${appended}`,
    }
    await migrate(db, [...applied, next], {
      overrides: { [next.name]: allowsLoss ? ['allow-loss'] : [] },
    })
    applied.push(next)
  }
  return {
    create: (columns) => apply(undefined, columns),
    edit: ({ before, after }, remedy) => apply(before, after, remedy),
  }
}
