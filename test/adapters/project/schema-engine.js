// Prisma's own schema engine, in its WebAssembly build.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { bindSqlAdapterFactory } from '@prisma/driver-adapter-utils'
import * as bindings from '@prisma/schema-engine-wasm/schema_engine_bg'

const wasm = readFileSync('node_modules/@prisma/schema-engine-wasm/schema_engine_bg.wasm')
const { instance } = await WebAssembly.instantiate(wasm, { './schema_engine_bg.js': bindings })
bindings.__wbg_set_wasm(instance.exports)
instance.exports.__wbindgen_start()

const filters = { externalTables: [], externalEnums: [] }

/** Writes the migration from one schema to another, as `prisma migrate dev` does. Returns its SQL. */
export async function writeMigration(adapter, name, from, to) {
  const engine = await bindings.SchemaEngine.new(
    {},
    () => undefined,
    bindSqlAdapterFactory(adapter),
  )
  const { stdout } = await engine.diff({
    from: toTarget(from),
    to: toTarget(to),
    script: true,
    exitCode: null,
    filters,
  })
  mkdirSync(`prisma/migrations/${name}`, { recursive: true })
  writeFileSync(`prisma/migrations/${name}/migration.sql`, stdout)
  return stdout
}

function toTarget(content) {
  return content
    ? { tag: 'schemaDatamodel', files: [{ path: 'schema.prisma', content }] }
    : { tag: 'empty' }
}
