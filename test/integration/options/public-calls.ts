// Lists the public functions and methods with their options, from the declaration files.

import ts from 'typescript'
import { isOurs, readPublicApi } from '../../docs/public-api.ts'

export interface PublicCalls {
  /** The options of each call, such as `Database.query`. Undefined if it has no such parameter. */
  readonly calls: ReadonlyMap<string, ReadonlySet<string> | undefined>
  /** Each option of any call, with values of its type. */
  readonly values: ReadonlyMap<string, ReadonlySet<unknown>>
}

export function readPublicCalls(): PublicCalls {
  const { program, symbols } = readPublicApi()
  const checker = program.getTypeChecker()
  const calls = new Map<string, Set<string> | undefined>()
  const values = new Map<string, Set<unknown>>()

  const add = (name: string, { parameters }: ts.SignatureDeclaration): void => {
    const last = parameters.findLast(
      ({ type, dotDotDotToken }) => !dotDotDotToken && OPTIONS_TYPE.test(type?.getText() ?? ''),
    )
    if (!last) return void calls.set(name, calls.get(name))
    const own = calls.get(name) ?? new Set()
    calls.set(name, own)
    for (const option of checker
      .getNonNullableType(checker.getTypeAtLocation(last))
      .getProperties()) {
      own.add(option.name)
      const known = values.getOrInsert(option.name, new Set())
      for (const value of valuesOf(checker.getTypeOfSymbol(option))) known.add(value)
    }
  }
  const valuesOf = (type: ts.Type): unknown[] => {
    if (type.isUnion()) return type.types.flatMap(valuesOf)
    if (type.isLiteral()) return [type.value]
    if (type.flags & ts.TypeFlags.BooleanLiteral) return [checker.typeToString(type) === 'true']
    if (type.flags & ts.TypeFlags.Number) return [60_000]
    if (type.flags & ts.TypeFlags.String) return ['main']
    if (type.flags & (ts.TypeFlags.Undefined | ts.TypeFlags.Null)) return []
    if (type.getCallSignatures().length > 0) return [doNothing]
    return [checker.isArrayType(type) ? NAMES : OBJECT]
  }

  for (const { symbol, statements } of symbols) {
    for (const statement of statements.filter(isOurs)) {
      if (ts.isFunctionDeclaration(statement)) add(symbol.name, statement)
      if (!ts.isInterfaceDeclaration(statement) && !ts.isClassDeclaration(statement)) continue
      for (const member of statement.members) {
        const name = `${symbol.name}.${member.name?.getText()}`
        if (ts.isConstructorDeclaration(member)) add(`new ${symbol.name}`, member)
        else if (!member.name || !ts.isIdentifier(member.name)) continue
        else if (ts.isMethodSignature(member) || ts.isMethodDeclaration(member)) add(name, member)
        else if (isFunctionProperty(member) && !/(Options|Settings)$/.test(symbol.name))
          add(name, member.type)
      }
    }
  }
  return { calls, values }
}

const OPTIONS_TYPE = /(Options|Config)\b|^\{/
const NAMES = ['main']
const OBJECT = { other: 'main' }
const doNothing = (): void => undefined

function isFunctionProperty(node: ts.Node): node is ts.Node & { type: ts.FunctionTypeNode } {
  const isProperty = ts.isPropertySignature(node) || ts.isPropertyDeclaration(node)
  return isProperty && node.type !== undefined && ts.isFunctionTypeNode(node.type)
}
