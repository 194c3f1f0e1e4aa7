// Checks that registers are linearizable, with the search of Wing and Gong and Lowe's cache of visited states ("Testing for
// linearizability", 2017). Each register is checked separately, which keeps the search small.

import type { Violations, Operation } from './history.ts'

export type RegisterAction =
  | { readonly kind: 'read'; readonly value: number | undefined }
  | { readonly kind: 'write'; readonly value: number }
  /** Compare and swap: writes `to` if the value is `from`. `swapped` is undefined if the client got no result. */
  | {
      readonly kind: 'cas'
      readonly from: number
      readonly to: number
      readonly swapped: boolean | undefined
    }

export interface RegisterOperation extends Operation {
  readonly key: number | string
  readonly action: RegisterAction
}

/** All registers are empty at first. */
export function checkRegisters(history: readonly RegisterOperation[]): Violations {
  const byKey = new Map<number | string, RegisterOperation[]>()
  for (const operation of history) {
    // A read without a result constrains nothing.
    if (operation.action.kind === 'read' && operation.return === Infinity) continue
    const list = byKey.get(operation.key)
    if (list) list.push(operation)
    else byKey.set(operation.key, [operation])
  }
  return [...byKey].flatMap(([key, operations]) => {
    const stuck = new Search(operations).run()
    return stuck ? [`register ${key} is not linearizable: ${stuck}`] : []
  })
}

/** A call or return in a list ordered by time. Operations are removed from the list when the search lets them take effect. */
interface Event {
  readonly id: number
  readonly isCall: boolean
  /** The return that belongs to a call. */
  match: Event | undefined
  next: Event | undefined
  previous: Event | undefined
}

type Value = number | undefined

class Search {
  readonly #operations: readonly RegisterOperation[]
  readonly #head: Event
  /** Visited states: the operations that have taken effect, and the value after them. */
  readonly #tried = new Set<string>()
  readonly #done: Uint8Array
  #furthest = 0

  constructor(operations: readonly RegisterOperation[]) {
    this.#operations = operations
    this.#done = new Uint8Array(operations.length)
    this.#head = listOf(operations)
  }

  /** Returns a description of the violation, or undefined if a valid order exists. */
  run(): string | undefined {
    const stack: { readonly call: Event; readonly before: Value }[] = []
    let value: Value
    let event = this.#head.next
    while (this.#head.next) {
      if (event?.isCall) {
        const after = this.#apply(event.id, value)
        if (after && this.#isNew(event.id, after.value)) {
          stack.push({ call: event, before: value })
          this.#done[event.id] = 1
          value = after.value
          lift(event)
          this.#furthest = Math.max(this.#furthest, stack.length)
          event = this.#head.next
        } else event = event.next
        continue
      }
      if (event && this.#operations[event.id]!.return === Infinity) {
        // Only operations without a result are left, which need not have taken effect.
        return undefined
      }
      const last = stack.pop()
      if (!last) return this.#describe()
      value = last.before
      this.#done[last.call.id] = 0
      unlift(last.call)
      event = last.call.next
    }
    return undefined
  }

  #isNew(id: number, value: Value): boolean {
    this.#done[id] = 1
    const state = `${value}:${Buffer.from(this.#done).toString('latin1')}`
    this.#done[id] = 0
    if (this.#tried.has(state)) return false
    this.#tried.add(state)
    return true
  }

  /** Returns the value after the operation, or undefined if its result is not possible with `value`. */
  #apply(id: number, value: Value): { readonly value: Value } | undefined {
    const { action } = this.#operations[id]!
    switch (action.kind) {
      case 'read':
        return action.value === value ? { value } : undefined
      case 'write':
        return { value: action.value }
      case 'cas': {
        const swaps = value === action.from
        if (action.swapped !== undefined && action.swapped !== swaps) return undefined
        return { value: swaps ? action.to : value }
      }
    }
  }

  #describe(): string {
    const shown = this.#operations.slice(0, 40).map(({ action, call, return: end }) => {
      const answer = end === Infinity ? 'no answer' : end.toFixed(1)
      return `  ${call.toFixed(1)} to ${answer}: ${JSON.stringify(action)}`
    })
    return (
      `no order explains more than ${this.#furthest} of ${this.#operations.length} operations\n` +
      shown.join('\n')
    )
  }
}

function listOf(operations: readonly RegisterOperation[]): Event {
  const events: { readonly at: number; readonly event: Event }[] = []
  for (const [id, operation] of operations.entries()) {
    const end = event(id, false)
    events.push({ at: operation.call, event: { ...event(id, true), match: end } })
    events.push({ at: operation.return, event: end })
  }
  // With equal times calls come first: the operations then overlap, which is the weaker constraint.
  events.sort((a, b) => compare(a.at, b.at) || Number(b.event.isCall) - Number(a.event.isCall))
  const head = event(-1, false)
  let last = head
  for (const { event: each } of events) {
    last.next = each
    each.previous = last
    last = each
  }
  return head
}

/** Subtraction would give NaN for two infinite values. */
function compare(a: number, b: number): number {
  return a < b ? -1 : a > b ? 1 : 0
}

function event(id: number, isCall: boolean): Event {
  return { id, isCall, match: undefined, next: undefined, previous: undefined }
}

function lift(call: Event): void {
  for (const each of [call, call.match!]) {
    each.previous!.next = each.next
    if (each.next) each.next.previous = each.previous
  }
}

/** Undoes the last `lift`, in reverse order. */
function unlift(call: Event): void {
  for (const each of [call.match!, call]) {
    each.previous!.next = each
    if (each.next) each.next.previous = each
  }
}
