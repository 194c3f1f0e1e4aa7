// The option `functions` of test/integration/functions.
import { threadId } from 'node:worker_threads'

export const twice = (value) => value * 2
export const regexp = (pattern, text) => new RegExp(pattern).test(text)
export const same = (value) => value
export const exact = { safeIntegers: true, call: (value) => value + 1n }
export const joined = { varargs: true, call: (...parts) => parts.join('/') }
export const base64 = (bytes) => bytes.toString('base64')
export const repeated = (text, count) => text.repeat(count)
export const thread = () => threadId
// oxlint-disable-next-line no-eval -- each test passes the body of its function
export const evaluate = (code) => (0, eval)(code)
export const fixed = { deterministic: true, call: (value) => value }

let calls = 0
export const counter = () => ++calls
export const counted_once = { deterministic: true, call: () => ++calls }

export function positive(value) {
  if (value <= 0) throw new RangeError(`${value} is not positive`)
  return value
}

export function forever() {
  for (;;);
}

export const product = { start: 1, step: (total, value) => total * positive(value) }
export const listed = {
  start: () => [],
  step: (list, value) => void list.push(value),
  inverse: (list) => void list.shift(),
  result: (list) => list.join(),
}
