import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { globSync } from 'tinyglobby'
import ts from 'typescript'
import { read, ROOT } from '../architecture/sources.ts'
import { fieldsOf, printApiReport } from './api-report.ts'
import { CONTEXT, DRIZZLE_CONTEXT } from './docstring-context.ts'
import { compile, type Example } from './examples.ts'
import { isOurs, type PublicDeclaration, readPublicApi } from './public-api.ts'

const api = readPublicApi()
const { names, declarations } = api
const report = printApiReport(api)
const REPORT_DIRECTORY = join(ROOT, 'packages/quorumlite/api')

/** Names that suggest a duration. They must also end in Ms. */
const DURATION_NAME =
  /(^(keep|age|lag|ttl|wait)|Age|Lag|[tT]imeout|[iI]nterval|[eE]very|[dD]elay|[dD]uration|[pP]eriod|[gG]race|[eE]xpiry|Limit|[sS]econds|Secs|[mM]inutes|[hH]ours|[dD]ays|Millis)(Max|Min)?$/
const ADDRESS_NAME = /([aA]ddress(es)?|^(listen|advertise|peers|home|health))$/

/** Users never call these methods: quorumlite or an ORM calls them, on objects that users pass. */
const NOT_CALLED_BY_USERS =
  /^(ChangesetTarget|DuckDB\w+Like|GatewayArchive|GatewayLogger|ImportFile|PrismaQuorumlite|QuorumliteDialect|Real|Sqlite3\w+|WorkerHandle)\./

/** Adds the imports of our names. A name of two packages, like `migrate`, is taken from the example's own. */
function withImports(code: string, { entryPoint }: PublicDeclaration): string {
  const words = new Set(code.match(/\w+/g))
  const imports = [entryPoint, ...names.keys()].flatMap((from) =>
    names
      .get(from)!
      .filter((name) => words.delete(name))
      .map((name) => `import { ${name} } from '${from}'; `),
  )
  const context = entryPoint === 'quorumlite/orms/drizzle' ? DRIZZLE_CONTEXT : ''
  // In a block, the example may declare a variable with the name of an import.
  const body = /^export /m.test(code) ? code : `{ ${code}\n}`
  return `${imports.join('')}${context}${body}\nexport {}\n`
}

test.each([...report])('the API report is up to date: %s', async (file, text) => {
  await expect(text).toMatchFileSnapshot(join(REPORT_DIRECTORY, file))
})

test('the API report has no file for a removed entry point', () => {
  expect(readdirSync(REPORT_DIRECTORY).filter((file) => !report.has(file))).toEqual([])
})

test('the published types compile without their internal members', () => {
  const files = api.program.getSourceFiles().filter(isOurs)
  expect(files.length).toBeGreaterThan(100)
  expect(files.filter(({ text }) => text.includes('@internal')).map((it) => it.fileName)).toEqual(
    [],
  )
  const problems = files
    .flatMap((file) => api.program.getSemanticDiagnostics(file))
    .map((it) => `${it.file?.fileName}: ${ts.flattenDiagnosticMessageText(it.messageText, ' ')}`)
  expect(problems).toEqual([])
})

test("'quorumlite' exports at most 75 names, types included", () => {
  expect(names.get('quorumlite')).toEqual(expect.arrayContaining(['open', 'Database']))
  expect(names.get('quorumlite')!.length).toBeLessThanOrEqual(75)
})

test('every duration is a number of milliseconds, in a field that ends in Ms', () => {
  const fields = fieldsOf(report)
  expect(fields).toContainEqual({ name: 'keepMs', type: 'number' })
  const exceptions = fields.filter(({ name, type }) =>
    name.endsWith('Ms')
      ? !/^(number|bigint)$/.test(type)
      : DURATION_NAME.test(name) && /\b(number|string|Duration)\b/.test(type),
  )
  expect(exceptions).toEqual([])
})

test('every address is a string, and no option takes a separate host or port', () => {
  // A node's status also has a field named `peers`, with the state of replication to each.
  const fields = fieldsOf(report).filter(({ type }) => type !== 'PeerStatus[]')
  expect(fields).toContainEqual({ name: 'peers', type: 'string[]' })
  const exceptions = fields.filter(
    ({ name, type }) =>
      /(^|[a-z](?=[A-Z]))([hH]ost|[hH]ostname|[pP]ort)$/.test(name) ||
      (ADDRESS_NAME.test(name) && !/^string(\[\])?( \| \(\(\) => string\[\]\))?$/.test(type)),
  )
  expect(exceptions).toEqual([])
})

test('an option has an internal rule if and only if it has the internal tag', () => {
  const sources = globSync('packages/**/src/**/*.ts', { cwd: ROOT, ignore: '**/node_modules' }).map(
    read,
  )
  const namesIn = (pattern: RegExp): Set<string | undefined> =>
    new Set(sources.flatMap((text) => [...text.matchAll(pattern)].map(([, name]) => name)))
  const tagged = namesIn(/@internal\s+\*\/\s+readonly (\w+)\??:/g)
  // This is a field of a storage backend, not an option.
  tagged.delete('allowsTakeover')
  // This is a field of `NodeInfo`, not an option.
  tagged.delete('trustsClocks')
  expect(tagged).toContain('clock')
  expect(namesIn(/(\w+): rule\.internal\(/g)).toEqual(tagged)
})

test('no name is exported by two entry points, except for the client, the adapters and sync', () => {
  const all = [...names].flatMap(([from, each]) => (/\/(client|orms|sync)/.test(from) ? [] : each))
  expect(all.filter((name, i) => all.indexOf(name) !== i)).toEqual([])
})

test('every public function, class and method has an example', () => {
  const idOf = ({ name, file }: PublicDeclaration): string => `${name} in ${file}`
  const callable = declarations.filter(({ isCallable }) => isCallable)
  expect(callable.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['open', 'Database.query', 'OwnedCluster.close', 'QuorumliteDialect']),
  )
  // One example is enough for all overloads.
  const documented = new Set(callable.filter(({ examples }) => examples.length > 0).map(idOf))
  const required = callable.filter(({ name }) => !NOT_CALLED_BY_USERS.test(name))
  expect([...new Set(required.map(idOf))].filter((id) => !documented.has(id))).toEqual([])
})

test('the examples of all public docstrings compile', () => {
  const examples: Example[] = declarations
    .flatMap((declaration) => declaration.examples.map((code) => ({ code, declaration })))
    .map(({ code, declaration }, i) => ({
      name: `${declaration.name} in ${declaration.file} (example ${i})`,
      source: withImports(code, declaration),
    }))
  expect(examples.length).toBeGreaterThan(100)
  // The added imports do not say which names are types.
  expect(compile([CONTEXT, ...examples], { verbatimModuleSyntax: false })).toEqual([])
})
