/** The reference of a row, with whether its ratio lies between the bounds. */
export function againstBar(
  reference: string,
  ratio: number,
  { min = -Infinity, max = Infinity }: { readonly min?: number; readonly max?: number },
): string {
  const bar =
    min === -Infinity ? `at most ${max}` : max === Infinity ? `at least ${min}` : `${min} to ${max}`
  return `${reference}; ratio ${bar}: ${ratio >= min && ratio <= max ? 'met' : 'MISSED'}`
}
