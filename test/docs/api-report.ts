// Prints the public API for packages/quorumlite/api. API Extractor would need one run for each
// entry point, and would repeat the types that entry points share in each of their reports.

import ts from 'typescript'
import { isOurs, type PublicApi, type PublicSymbol } from './public-api.ts'

const OPTION_TYPE = /(Options|Config)$/

const HEADER = '// Generated file. See "Generated files" in CONTRIBUTING.md.'

const printer = ts.createPrinter({ removeComments: true, newLine: ts.NewLineKind.LineFeed })

/** Returns the text of each file of the report, by file name. */
export function printApiReport(api: PublicApi): Map<string, string> {
  const files = new Map([['summary.txt', printSummary(api)]])
  for (const entryPoint of api.names.keys()) {
    files.set(`${entryPoint.replaceAll('/', '-')}.txt`, printEntryPoint(api, entryPoint))
  }
  return files
}

/** The fields of all types in the report. Their types omit `readonly`, `undefined` and `null`. */
export function fieldsOf(report: ReadonlyMap<string, string>): { name: string; type: string }[] {
  const fields = [...report.values()].join('').matchAll(/^ +(?:readonly )?(\w+)\??: (.*?);?$/gm)
  return [...fields].map(([, name, type]) => ({
    name: name!,
    type: type!.replaceAll(/readonly | \| (undefined|null)/g, ''),
  }))
}

function printSummary(api: PublicApi): string {
  const optionTypes = api.symbols.filter(({ symbol }) => OPTION_TYPE.test(symbol.name))
  // A field that several types inherit counts once.
  const fields = new Set(
    optionTypes
      .flatMap((each) => optionFields(api, each))
      .map((field) => field.declarations?.[0] ?? field),
  )
  return [
    HEADER,
    '',
    `entry points: ${api.names.size}`,
    `exported names: ${api.symbols.filter(({ isExported }) => isExported).length}`,
    `reachable, but not exported: ${api.symbols.filter(({ isExported }) => !isExported).length}`,
    `option types: ${optionTypes.length}`,
    `option fields: ${fields.size}`,
    '',
  ].join('\n')
}

function printEntryPoint(api: PublicApi, entryPoint: string): string {
  const symbols = api.symbols
    .filter(({ entryPoints }) => entryPoints.includes(entryPoint))
    .toSorted((a, b) => a.symbol.name.localeCompare(b.symbol.name, 'en'))
  const exported = symbols.filter(({ isExported }) => isExported)
  const reachable = symbols.filter(({ isExported }) => !isExported)
  const print = (each: PublicSymbol): string =>
    each.entryPoints[0] === entryPoint
      ? printSymbol(api, each)
      : `export { ${each.symbol.name} } from '${each.entryPoints[0]}';`
  const sections = [
    HEADER,
    `// Exported by '${entryPoint}'`,
    ...exported.map(print),
    ...(reachable.length > 0 ? ['// Reachable, but not exported'] : []),
    ...reachable.map(print),
  ]
  return `${sections.join('\n\n')}\n`
}

function printSymbol(api: PublicApi, each: PublicSymbol): string {
  const lines = each.statements.map((statement) => {
    const text =
      (!each.isExported && printTable(statement)) ||
      printer.printNode(ts.EmitHint.Unspecified, statement, statement.getSourceFile())
    return text.replace(/^(export )?(declare )?/, each.isExported ? 'export ' : '')
  })
  const inherited = optionFields(api, each).filter(
    (field) => !each.statements.some((statement) => field.declarations?.[0]?.parent === statement),
  )
  const names = inherited.map(({ name }) => name).toSorted()
  return [...lines, ...names.map((name) => `// inherits ${name}`)].join('\n')
}

/** The fields of an option type, including those from `extends`, `Omit` and intersections. */
function optionFields({ program }: PublicApi, { symbol }: PublicSymbol): ts.Symbol[] {
  if (!OPTION_TYPE.test(symbol.name)) return []
  const checker = program.getTypeChecker()
  return checker
    .getPropertiesOfType(checker.getDeclaredTypeOfSymbol(symbol))
    .filter(({ declarations = [] }) => declarations.every(isOurs))
}

/**
 * The tables of error codes and limits are public only through their keys, so a reworded hint does
 * not change the report.
 */
function printTable(statement: ts.Statement): string | undefined {
  const table = ts.isVariableStatement(statement) && statement.declarationList.declarations[0]!
  if (!table || !table.type || !ts.isTypeLiteralNode(table.type)) return undefined
  const keys = table.type.members.map(({ name }) => `    ${name!.getText()};\n`)
  return `const ${table.name.getText()}: {\n${keys.join('')}};`
}
