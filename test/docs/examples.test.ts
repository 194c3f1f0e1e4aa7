import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { open, type Quorumlite } from 'quorumlite'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { compile, run, toExample, withContinuations } from './examples.ts'
import { fencesOf, pages } from './markdown.ts'

const USERS_PACKAGE = 'packages/quorumlite/README.md'
const fences = pages()
  .filter((page) => page.startsWith('docs/') || !page.includes('/'))
  .flatMap((page) => fencesOf(page))
const code = withContinuations([
  // The example for Prisma needs a generated client: test/adapters/run.mjs runs it.
  // Those with `http` need other clients: test/http-clients/run.mjs runs them.
  // Those with `orms` need Knex and the like: test/adapters/run.mjs compiles and runs them.
  // Those with `vite` are files of a project for browsers: test/consumers/offline.mjs runs them.
  ...fences.filter(
    ({ language, info }) =>
      (language === 'ts' || language === 'js') &&
      !['prisma', 'http', 'orms', 'vite'].includes(info),
  ),
  // Fragments use the result of `open()`; programs with imports can run on their own.
  ...fencesOf(USERS_PACKAGE).filter((fence) => fence.code.startsWith('import ')),
])
const examples = code.map((fence) => ({ ...toExample(fence), info: fence.info }))

describe('the examples of README and docs', () => {
  const directory = makeDirectory('docs')
  let node: Quorumlite

  beforeAll(async () => {
    node = await open({
      dataDir: join(directory, 'node'),
      bootstrap: true,
      threads: 'inline',
      secret: { file: join(directory, 'cluster.secret') },
    })
  })

  afterAll(async () => {
    await node.close()
    removeDirectory(directory)
  })

  test('are run, except for those that are listed here', () => {
    expect(examples.length).toBeGreaterThan(5)
    expect(code.filter(({ info }) => info !== '' && info !== 'check')).toEqual([])
  })

  test('compile', () => {
    expect(compile(examples)).toEqual([])
  })

  // Each is a process of its own. The compiler finds most examples that a change has broken.
  const runnable = examples.filter(({ info }) => info === '')
  test.each(runnable)('run: $name', { tags: ['nightly'] }, async (example) => {
    await run(example, directory, node.node.addresses[0]!)
  })

  test.each(['README.md', USERS_PACKAGE])('print the output that %s shows', async (page) => {
    const first = runnable.find(
      ({ name, source }) => name.startsWith(page) && source.includes('open({'),
    )
    const shown = /console\.log\(.*\) \/\/ (.*)$/m.exec(first?.source ?? '')?.[1]
    const empty = makeDirectory('again', directory)
    expect((await run(first!, empty, '')).trim()).toBe(shown)
  })
})

describe('the diagrams of the docs', () => {
  const pictures = fences.filter(({ language }) => language === 'mermaid')

  test('are Mermaid diagrams with balanced blocks', () => {
    expect(pictures.length).toBeGreaterThan(3)
    for (const { page, line, code: source } of pictures) {
      const where = `${page}:${line}`
      expect(source, where).toMatch(/^(flowchart (LR|TB)|sequenceDiagram)\n/)
      const opened = source.match(/^\s*(subgraph|alt|par|loop|opt) /gm)?.length ?? 0
      const closed = source.match(/^\s*end$/gm)?.length ?? 0
      expect(closed, where).toBe(opened)
    }
  })
})
