const UNITS = ['KiB', 'MiB', 'GiB', 'TiB']

/** Formats a size in the largest unit of which it has at least one, such as `512 B` or `1.5 MiB`. */
export function describeBytes(bytes: number): string {
  let text = `${Math.round(bytes)} B`
  let amount = bytes
  for (const unit of UNITS) {
    if (Math.round(amount) < 1024) break
    amount /= 1024
    text = `${amount.toFixed(1)} ${unit}`
  }
  return text
}
