import { PrismaQuorumlite } from 'quorumlite/orms/prisma'
import { defaultOf } from '../model.js'
import { writeMigration } from '../schema-engine.js'
import { withFiles } from './files.js'

const toField = (column) =>
  [
    `${column.name} ${column.type === 'text' ? 'String' : 'Int'}${column.required ? '' : '?'}`,
    column.unique ? '@unique' : '',
    column.fallback ? `@default(${JSON.stringify(defaultOf(column))})` : '',
  ].join(' ')

const toSchema = (columns) => `datasource db {
  provider = "sqlite"
}
model owner {
  id Int @id @default(autoincrement())
  items item[]
}
model item {
  id Int @id @default(autoincrement())
  owner_id Int?
  owner owner? @relation(fields: [owner_id], references: [id], onDelete: Cascade)
  body String?
  parts part[]
  ${columns.map(toField).join('\n')}
  ${columns.flatMap(({ name, indexed }) => (indexed ? `@@index([${name}])` : [])).join('\n')}
}
model part {
  id Int @id @default(autoincrement())
  item_id Int?
  item item? @relation(fields: [item_id], references: [id], onDelete: Cascade)
}`

/** Prisma takes a rename for a removal and an addition. */
export const skips = ({ kind }) => kind === 'rename'

export const open = (db) =>
  withFiles(db, (before, after) =>
    writeMigration(new PrismaQuorumlite(db), 'edit', before && toSchema(before), toSchema(after)),
  )
