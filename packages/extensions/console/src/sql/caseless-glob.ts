/** Unicode has letters with case only in its first two planes. */
const CASED_CODE_POINTS = 0x20000

/** The letters that differ only in case, by their folded form. */
let variants: Map<string, string> | undefined

/** Returns a GLOB pattern that matches exactly this text, in any case. */
export function toCaselessGlob(text: string): string {
  const byFolded = (variants ??= listVariants())
  return Array.from(text, (char) => {
    const letters = byFolded.get(fold(char))
    return letters || '*?['.includes(char) ? `[${letters ?? char}]` : char
  }).join('')
}

function listVariants(): Map<string, string> {
  const all = new Map<string, string>()
  for (let code = 0; code < CASED_CODE_POINTS; code++) {
    const char = String.fromCodePoint(code)
    if (!/\p{Cased}/u.test(char)) continue
    all.set(fold(char), (all.get(fold(char)) ?? '') + char)
  }
  return all
}

/** Going through upper case unites σ with ς. It is skipped where it adds letters, as for ß. */
function fold(char: string): string {
  const upper = char.toUpperCase()
  const lower = (upper.length === char.length ? upper : char).toLowerCase()
  return String.fromCodePoint(lower.codePointAt(0)!)
}
