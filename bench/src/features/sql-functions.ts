// The SQL functions of the nodes, and of native SQLite.

export const initials = (text: string): string => text.replaceAll(/(\S)\S*\s*/g, '$1')

export const norm = {
  start: 0,
  step: (sum: number, value: number): number => sum + value * value,
  result: (sum: number): number => Math.sqrt(sum),
}
