// Removes the members that are tagged `@internal` from a declaration file, for the published
// package. The compiler's `stripInternal` option would also hide them from our other workspaces.

import ts from 'typescript'

export function stripInternal(code) {
  if (!code.includes('@internal')) return code
  const file = ts.createSourceFile('types.d.ts', code, ts.ScriptTarget.Latest, true)
  let stripped = ''
  let position = 0
  const visit = (node) => {
    if (!isInternal(node)) return ts.forEachChild(node, visit)
    stripped += code.slice(position, node.pos)
    position = node.end
    // Any value would be assignable to an empty interface, so an opaque type gets a brand instead.
    const { name, members, heritageClauses } = node.parent
    if (name && !heritageClauses && node === members[0] && members.every(isInternal))
      stripped += `\n    readonly __brand: '${name.text}';`
  }
  visit(file)
  return stripped + code.slice(position)
}

function isInternal(node) {
  const isMember = ts.isTypeElement(node) || ts.isClassElement(node)
  return isMember && ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal')
}
