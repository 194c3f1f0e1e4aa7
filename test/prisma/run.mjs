// Tests @quorumlite/prisma through a generated Prisma Client. Prisma is installed in a temporary directory, because its command line
// is large and prints warnings on Node 20. Needs a build and npm's registry.

import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const root = join(import.meta.dirname, '../..')
const project = mkdtempSync(join(tmpdir(), 'quorumlite-prisma-'))
// With a path for its native schema engine, Prisma downloads none. `generate` does not use it.
const env = {
  ...process.env,
  PRISMA_SCHEMA_ENGINE_BINARY: process.execPath,
  CHECKPOINT_DISABLE: '1',
}
const run = (command, ...args) =>
  execFileSync(command, args, { cwd: project, env, stdio: 'inherit' })

try {
  cpSync(join(import.meta.dirname, 'project'), project, { recursive: true })
  run(
    'npm',
    'install',
    '--ignore-scripts',
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
    '--loglevel=error',
  )
  for (const name of ['quorumlite', '@quorumlite']) {
    symlinkSync(join(root, 'node_modules', name), join(project, 'node_modules', name))
  }
  run('npx', '--no-install', 'prisma', 'generate', '--no-hints')
  run(process.execPath, '--test-reporter=spec', 'client.test.js')

  // It uses the migrations that the tests have generated.
  const [, example] = /```js prisma\n([^]*?)```/.exec(
    readFileSync(join(root, 'docs/prisma.md'), 'utf8'),
  )
  writeFileSync(join(project, 'example.js'), example)
  run(process.execPath, 'example.js')
} finally {
  rmSync(project, { recursive: true, force: true })
}
