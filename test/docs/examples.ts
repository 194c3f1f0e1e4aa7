import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { promisify } from 'node:util'
import { freeAddresses } from 'quorumlite'
import ts from 'typescript'
import { stripInternal } from '../../scripts/strip-internal.mjs'
import { ROOT } from '../architecture/sources.ts'
import { joinBlocks } from './join-blocks.mjs'
import type { Fence } from './markdown.ts'

/** Within the repository, so that the built package `quorumlite` is found. */
const DIRECTORY = join(ROOT, 'node_modules/.cache/docs-examples')

/** Addresses in the documentation, which are replaced by that of a real node. */
const ADDRESS = /\bdb-\d:\d+/g
/** Addresses of nodes that an example starts itself. They get free ports. */
const OWN_ADDRESS = /localhost:410([1-3])/g

/** What fragments without imports may use. */
const PRELUDE = `
import { connect, OutcomeUnknownError, QuorumliteError, sql } from 'quorumlite'
import { openCluster } from 'quorumlite/admin'
const options = { addresses: ['db-1:4100'], secret: { file: 'cluster.secret' } }
await using client = await connect(options)
await using cluster = await openCluster(options)
const db = client.database('main')
{
`
const POSTLUDE = `
}
void [db, cluster, sql, OutcomeUnknownError, QuorumliteError]
export {}
`

export interface Example {
  readonly name: string
  readonly source: string
}

/** Makes the blocks that are marked `continued` a part of the first block of their page. */
export function withContinuations(fences: readonly Fence[]): Fence[] {
  return [...new Set(fences.map(({ page }) => page))].flatMap((page) => {
    const [first, ...later] = fences.filter((fence) => fence.page === page)
    assert(first)
    const parts = [first, ...later.filter(({ info }) => info === 'continued')]
    const program = { ...first, code: joinBlocks(parts.map(({ code }) => code)) }
    return [program, ...later.filter((fence) => !parts.includes(fence))]
  })
}

export function toExample({ page, line, code }: Fence): Example {
  const whole = /^import /m.test(code)
  const name = `${page}:${line}`
  return { name, source: whole ? code : `${PRELUDE}${code}${POSTLUDE}` }
}

const fileOf = ({ name }: Example, extension: string): string =>
  join(DIRECTORY, name.replaceAll(/[^a-zA-Z0-9]/g, '-') + extension)

/**
 * Loads the examples into one compiler, with the options of the packages and `overrides`. The
 * compiler sees our types as they are published, without their internal members.
 */
export function createProgram(
  examples: readonly Example[],
  overrides: ts.CompilerOptions = {},
): ts.Program {
  mkdirSync(DIRECTORY, { recursive: true })
  const files = examples.map((example) => {
    const file = fileOf(example, '.mts')
    writeFileSync(file, example.source)
    return file
  })
  const base = ts.readConfigFile(join(ROOT, 'tsconfig.base.json'), (path) => ts.sys.readFile(path))
  const { options } = ts.convertCompilerOptionsFromJson(
    (base.config as { compilerOptions: object }).compilerOptions,
    ROOT,
  )
  const allOptions = {
    ...options,
    composite: false,
    incremental: false,
    isolatedDeclarations: false,
    declaration: false,
    noEmit: true,
    typeRoots: [join(ROOT, 'node_modules/@types')],
    ...overrides,
  }
  const host = ts.createCompilerHost(allOptions)
  host.readFile = (path) => {
    const text = ts.sys.readFile(path)
    return text && isPublishedFile(path) ? stripInternal(text) : text
  }
  return ts.createProgram(files, allOptions, host)
}

/** Whether the file is a declaration file of one of our packages. */
export function isPublishedFile(path: string): boolean {
  const file = relative(ROOT, path).replaceAll('\\', '/')
  return /^packages\/([\w-]+\/){1,2}(dist|generated)\/.*\.d\.ts$/.test(file)
}

/** Returns the errors of the compiler, one line each. */
export function compile(examples: readonly Example[], overrides?: ts.CompilerOptions): string[] {
  const program = createProgram(examples, overrides)
  const files = program.getRootFileNames()
  return ts.getPreEmitDiagnostics(program).map(({ file, start, messageText }) => {
    const example = examples[files.indexOf(file?.fileName ?? '')]
    const at = file && start !== undefined ? file.getLineAndCharacterOfPosition(start).line + 1 : 0
    const message = ts.flattenDiagnosticMessageText(messageText, ' ')
    return `${example?.name ?? file?.fileName ?? ''}, line ${at}: ${message}`
  })
}

/** Runs an example as a separate program, and returns its output. */
export async function run(example: Example, cwd: string, address: string): Promise<string> {
  const free = (await freeAddresses(3)).map((each) => each.replace('127.0.0.1', 'localhost'))
  const source = example.source
    .replaceAll(ADDRESS, address)
    .replaceAll(OWN_ADDRESS, (_, i: string) => free[Number(i) - 1]!)
  const { outputText } = ts.transpileModule(source, {
    compilerOptions: { module: ts.ModuleKind.ESNext, target: ts.ScriptTarget.ES2022 },
  })
  mkdirSync(DIRECTORY, { recursive: true })
  const file = fileOf(example, '.mjs')
  writeFileSync(file, outputText)
  const { stdout } = await promisify(execFile)(process.execPath, [file], { cwd })
  return stdout
}
