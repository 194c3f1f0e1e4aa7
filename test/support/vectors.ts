/** Returns a vector as SQL stores it: 32-bit floats in little-endian order. */
export function toBlob(elements: readonly number[]): Buffer {
  return Buffer.from(new Float32Array(elements).buffer)
}

/** Computes a distance by its definition. The cosine distance from a vector of zeros is NaN. */
export function distanceOf(
  metric: 'cos' | 'l2',
  a: readonly number[],
  b: readonly number[],
): number {
  if (metric === 'l2') return Math.hypot(...a.map((x, i) => x - b[i]!))
  const dotProduct = a.reduce((sum, x, i) => sum + x * b[i]!, 0)
  return 1 - dotProduct / (Math.hypot(...a) * Math.hypot(...b))
}
