// Reads the public API as a user's editor does: from the declaration files of the built packages.

import { readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import ts from 'typescript'
import { ROOT } from '../architecture/sources.ts'
import { createProgram, isPublishedFile } from './examples.ts'

const manifest = JSON.parse(readFileSync(join(ROOT, 'packages/quorumlite/package.json'), 'utf8'))

/** The entry points of the published package. */
const ENTRY_POINTS = Object.keys(manifest.exports)
  .filter((path) => path !== './internal')
  .map((path) => `quorumlite${path.slice(1)}`)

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

/** A top-level function, class, constant or type that a user can reach from an entry point. */
export interface PublicSymbol {
  readonly symbol: ts.Symbol
  /** Its declarations, of which an overloaded function has several. */
  readonly statements: readonly ts.Statement[]
  /** The entry points that export it, or else the first entry point from which it was reached. */
  readonly entryPoints: readonly string[]
  readonly isExported: boolean
}

export interface PublicApi {
  readonly program: ts.Program
  readonly symbols: readonly PublicSymbol[]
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
  const program = createProgram([{ name: 'entry-points', source }], { skipLibCheck: false })
  const checker = program.getTypeChecker()
  const names = new Map<string, string[]>()
  const declarations: PublicDeclaration[] = []
  const seen = new Set<ts.Node>()

  const exportedFrom = new Map<ts.Symbol, string[]>()
  const reachedFrom = new Map<ts.Symbol, string>()

  const resolve = (symbol: ts.Symbol): ts.Symbol =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
  const follow = (symbol: ts.Symbol, entryPoint: string): void => {
    const target = resolve(symbol)
    for (const node of target.declarations ?? []) {
      if (ts.isSourceFile(node) || !isOurs(node)) continue
      // A protocol message has a codec with the same name, which is not public.
      if (ts.isVariableDeclaration(node) && target.flags & ts.SymbolFlags.Interface) continue
      if (statementOf(node) && !reachedFrom.has(target)) reachedFrom.set(target, entryPoint)
      visit(node, entryPoint)
    }
  }
  const visit = (node: ts.Node, entryPoint: string): void => {
    if (seen.has(node) || isPrivate(node)) return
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
    for (const symbol of exported.map(resolve)) {
      exportedFrom.set(symbol, [...(exportedFrom.get(symbol) ?? []), specifier.text])
      follow(symbol, specifier.text)
    }
  }
  const symbols = [...reachedFrom].map(([symbol, entryPoint]) => ({
    symbol,
    statements: symbol
      .declarations!.filter((node) => seen.has(node))
      .flatMap((node) => statementOf(node) ?? []),
    entryPoints: exportedFrom.get(symbol) ?? [entryPoint],
    isExported: exportedFrom.has(symbol),
  }))
  return { program, symbols, names, declarations }
}

/** Whether one of our packages declares it, rather than a library or TypeScript. */
export function isOurs(node: ts.Node): boolean {
  return isPublishedFile(node.getSourceFile().fileName)
}

/** The top-level statement that this declaration is, if it is one. */
function statementOf(node: ts.Declaration): ts.Statement | undefined {
  const statement = ts.isVariableDeclaration(node) ? node.parent.parent : node
  return ts.isSourceFile(statement.parent) ? (statement as ts.Statement) : undefined
}

function fileOf(node: ts.Node): string {
  return relative(ROOT, node.getSourceFile().fileName).replaceAll('\\', '/')
}

function tagsOf(node: ts.Node, name: string): ts.JSDocTag[] {
  return ts.getJSDocTags(node).filter(({ tagName }) => tagName.text === name)
}

function isPrivate(node: ts.Node): boolean {
  const flags = ts.getCombinedModifierFlags(node as ts.Declaration)
  return (flags & ts.ModifierFlags.NonPublicAccessibilityModifier) !== 0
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
