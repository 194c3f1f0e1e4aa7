/**
 * Throws the RangeError of a stack overflow. As the clock of an engine, it stands for a recursion in
 * SQLite that has no limit: no SQL is known to cause one.
 */
export function overflowStack(): number {
  return overflowStack() + 1
}
