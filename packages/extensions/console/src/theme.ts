export type Theme = 'system' | 'light' | 'dark'

const KEY = 'quorumlite.theme'

export function currentTheme(): Theme {
  return (localStorage.getItem(KEY) as Theme | null) ?? 'system'
}

export function applyTheme(theme: Theme): void {
  localStorage.setItem(KEY, theme)
  document.documentElement.dataset['theme'] = theme
}

/** Returns the current value of a CSS colour variable, because a canvas cannot use variables. */
export function resolveColor(variable: string): string {
  const probe = document.body.appendChild(document.createElement('span'))
  probe.style.color = `var(${variable})`
  const { color } = getComputedStyle(probe)
  probe.remove()
  return color
}

/**
 * Returns the CSS variable with a member's colour, which is the same in the topology, the list of
 * members and the charts.
 */
export function colorOfNode(id: number): string {
  return `--series-${(id - 1) % 6}`
}
