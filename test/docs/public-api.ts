// Reads the public API as a user's editor does: from the declaration files of the built packages.

import { relative } from 'node:path'
import ts from 'typescript'
import { ROOT } from '../architecture/sources.ts'
import { createProgram } from './examples.ts'

const ENTRY_POINTS = [
  'quorumlite',
  'quorumlite/admin',
  'quorumlite/archive',
  'quorumlite/changes',
  'quorumlite/fleet',
  'quorumlite/http',
  'quorumlite/testing',
  'quorumlite/orms/drizzle',
  'quorumlite/duckdb',
  'quorumlite/orms/kysely',
  'quorumlite/orms',
  'quorumlite/orms/prisma',
  'quorumlite/sync',
  'quorumlite/sync/node',
  'quorumlite/sync/server',
  'quorumlite/sync/browser',
  'quorumlite/sync/worker',
  'quorumlite/sync/opfs',
  'quorumlite/sync/indexed-db',
]

/** A declaration that a user can reach from an entry point. Overloads are separate declarations. */
export interface PublicDeclaration {
  /** The name, with that of its interface or class: `Database.query`. */
  readonly name: string
  readonly file: string
  /** The first entry point from which it was reached. */
  readonly entryPoint: string
  /** True for functions, classes and methods. */
  readonly isCallable: boolean
  /** The code of its `@example` tags. */
  readonly examples: readonly string[]
}

export interface PublicApi {
  /** The names of the values and types that each entry point exports. */
  readonly names: ReadonlyMap<string, readonly string[]>
  readonly declarations: readonly PublicDeclaration[]
}

/**
 * Begins at the exports, and follows every type that they mention, because a user also calls the
 * methods of a result whose type is not exported. It leaves out what is private or `@internal`.
 */
export function readPublicApi(): PublicApi {
  const source = ENTRY_POINTS.map((name) => `import '${name}'\n`).join('')
  const program = createProgram([{ name: 'entry-points', source }])
  const checker = program.getTypeChecker()
  const names = new Map<string, string[]>()
  const declarations: PublicDeclaration[] = []
  const seen = new Set<ts.Node>()

  const follow = (symbol: ts.Symbol, entryPoint: string): void => {
    const target = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
    for (const node of target.declarations ?? []) {
      if (!ts.isSourceFile(node) && /^packages\/(\w+\/){1,2}dist\//.test(fileOf(node)))
        visit(node, entryPoint)
    }
  }
  const visit = (node: ts.Node, entryPoint: string): void => {
    if (seen.has(node) || isHidden(node)) return
    seen.add(node)
    const examples = tagsOf(node, 'example').map(
      (tag) => ts.getTextOfJSDocComment(tag.comment) ?? '',
    )
    if (isCallable(node) || examples.length > 0) {
      const [name, file] = [nameOf(node), fileOf(node)]
      declarations.push({ name, file, entryPoint, isCallable: isCallable(node), examples })
    }
    const symbol = ts.isIdentifier(node) && checker.getSymbolAtLocation(node)
    if (symbol) follow(symbol, entryPoint)
    ts.forEachChild(node, (child) => visit(child, entryPoint))
  }

  for (const statement of program.getSourceFile(program.getRootFileNames()[0]!)!.statements) {
    const specifier = (statement as ts.ImportDeclaration).moduleSpecifier as ts.StringLiteral
    const exported = checker.getExportsOfModule(checker.getSymbolAtLocation(specifier)!)
    names.set(
      specifier.text,
      exported.map(({ name }) => name),
    )
    for (const symbol of exported) follow(symbol, specifier.text)
  }
  return { names, declarations }
}

function fileOf(node: ts.Node): string {
  return relative(ROOT, node.getSourceFile().fileName).replaceAll('\\', '/')
}

function tagsOf(node: ts.Node, name: string): ts.JSDocTag[] {
  return ts.getJSDocTags(node).filter(({ tagName }) => tagName.text === name)
}

function isHidden(node: ts.Node): boolean {
  const flags = ts.getCombinedModifierFlags(node as ts.Declaration)
  const isPrivate = (flags & ts.ModifierFlags.NonPublicAccessibilityModifier) !== 0
  return isPrivate || tagsOf(node, 'internal').length > 0
}

/** Methods with a symbol as their name are called by the language, as in `await using`. */
function isCallable(node: ts.Node): boolean {
  if (ts.isMethodSignature(node) || ts.isMethodDeclaration(node)) return ts.isIdentifier(node.name)
  if (ts.isVariableDeclaration(node))
    return node.type !== undefined && ts.isFunctionTypeNode(node.type)
  return (
    ts.isFunctionDeclaration(node) ||
    ts.isClassDeclaration(node) ||
    ts.isCallSignatureDeclaration(node)
  )
}

function nameOf(node: ts.Node): string {
  const parts: string[] = []
  for (let each = node; !ts.isSourceFile(each); each = each.parent) {
    const { name } = each as ts.NamedDeclaration
    if (name) parts.unshift(name.getText())
  }
  return parts.join('.')
}
