// Compiles and runs the programs of the documentation that are marked with `orms`. The argument is
// the root of the repository.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'

const root = process.argv[2]
const { readProgram } = await import(pathToFileURL(join(root, 'test/docs/join-blocks.mjs')).href)
const PAGES = ['knex', 'sequelize', 'typeorm', 'mikro-orm', 'nestjs']
const directory = mkdtempSync('docs-')

await test('the programs compile', () => {
  for (const page of PAGES) {
    const code = readProgram(join(root, `docs/guides/${page}.md`), 'ts orms')
    writeFileSync(join(directory, `${page}.ts`), code)
  }
  const ts = createRequire(join(root, 'package.json'))('typescript')
  const program = ts.createProgram(
    PAGES.map((page) => join(directory, `${page}.ts`)),
    {
      strict: true,
      skipLibCheck: true,
      experimentalDecorators: true,
      emitDecoratorMetadata: true,
      module: ts.ModuleKind.NodeNext,
      target: ts.ScriptTarget.ES2022,
      lib: ['lib.esnext.d.ts'],
      typeRoots: [join(root, 'node_modules/@types')],
      types: ['node'],
    },
  )
  program.emit()
  const errors = ts
    .getPreEmitDiagnostics(program)
    .map(
      ({ file, messageText }) =>
        `${file?.fileName}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`,
    )
  assert.deepEqual(errors, [])
})

for (const page of PAGES) {
  await test(`the program of ${page}.md runs`, () => {
    const output = execFileSync(process.execPath, [`${page}.js`], { cwd: directory })
    assert.match(String(output), /Oslo/)
  })
}
