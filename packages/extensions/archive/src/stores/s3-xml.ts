// Reads the few elements that the archive needs from the XML of S3, in which no element contains
// another one of its own name.

const ENTITIES: Record<string, string> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }

/** The XML inside each element with this name, which may have attributes and a namespace. */
export function elementsOf(xml: string, name: string): string[] {
  const tag = `(?:\\w+:)?${name}`
  const element = new RegExp(`<${tag}(?:\\s[^>]*?)?(?:/>|>(.*?)</${tag}\\s*>)`, 'gs')
  return [...xml.matchAll(element)].map(([, inner = '']) => inner)
}

/** The text of each element with this name. */
export function textsOf(xml: string, name: string): string[] {
  return elementsOf(xml, name).map((inner) =>
    inner.replaceAll(
      /<!\[CDATA\[(.*?)]]>|&#(\d{1,6}|x[\da-f]{1,5});|&(\w+);/gis,
      (all, data?: string, number?: string, entity?: string) =>
        data ?? (number ? String.fromCodePoint(Number(`0${number}`)) : (ENTITIES[entity!] ?? all)),
    ),
  )
}
