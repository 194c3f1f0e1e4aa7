export type Theme = 'system' | 'light' | 'dark'

const KEY = 'quorumlite.theme'

export function currentTheme(): Theme {
  return (localStorage.getItem(KEY) as Theme | null) ?? 'system'
}

export function applyTheme(theme: Theme): void {
  localStorage.setItem(KEY, theme)
  document.documentElement.dataset['theme'] = theme
}

/** The present value of a colour of the style sheet, for a canvas. */
export function resolveColor(variable: string): string {
  const probe = document.body.appendChild(document.createElement('span'))
  probe.style.color = `var(${variable})`
  const { color } = getComputedStyle(probe)
  probe.remove()
  return color
}

/** Each member has one colour in the picture, the list and the charts. */
export function colorOfNode(id: number): string {
  return `--series-${(id - 1) % 6}`
}
