// Checks decoded JSON against the type that the code expects. A shape returns a copy with only the
// fields that it knows, so fields of a later release are ignored, and take no memory.

/** Returns the value if it has the shape. @throws ShapeError */
export type Shape<Value> = (value: unknown) => Value

export class ShapeError extends Error {
  /** Where the value is in its document, such as `.databases[3].name`. */
  path = ''
}

/** Creates a shape from a predicate. `expected` completes the error message "is not ...". */
export function where<Value>(expected: string, accepts: (value: unknown) => boolean): Shape<Value> {
  return (value) => {
    if (accepts(value)) return value as Value
    throw new ShapeError(`is not ${expected}`)
  }
}

export const boolean: Shape<boolean> = where('true or false', (it) => typeof it === 'boolean')

export function integer(min: number, max: number = Number.MAX_SAFE_INTEGER): Shape<number> {
  return where(
    `an integer from ${min} to ${max}`,
    (it) => Number.isInteger(it) && (it as number) >= min && (it as number) <= max,
  )
}

export function text(pattern: RegExp): Shape<string> {
  return where(`a text like ${pattern}`, (it) => typeof it === 'string' && pattern.test(it))
}

export function oneOf<const Value>(choices: readonly Value[]): Shape<Value> {
  return where(`one of ${choices.join(', ')}`, (it) => choices.includes(it as Value))
}

export function optional<Value>(shape: Shape<Value>): Shape<Value | undefined> {
  return (value) => (value === undefined ? undefined : shape(value))
}

export function array<Item>(item: Shape<Item>, lengthMax: number): Shape<Item[]> {
  return (value) => {
    if (!Array.isArray(value) || value.length > lengthMax)
      throw new ShapeError(`is not an array of at most ${lengthMax} items`)
    return value.map((each, i) => checkPart(item, each, i))
  }
}

/**
 * Creates the shape of an object. The compiler demands a shape for each field of the type, also for
 * an optional one.
 */
export function object<Value>(fields: {
  readonly [Name in keyof Required<Value>]: Shape<Value[Name]>
}): Shape<Value> {
  const entries = Object.entries<Shape<unknown>>(fields)
  return (value) => {
    if (typeof value !== 'object' || value === null) throw new ShapeError('is not an object')
    const copy: Record<string, unknown> = {}
    for (const [name, shape] of entries) {
      const field = checkPart(shape, (value as Record<string, unknown>)[name], name)
      if (field !== undefined) copy[name] = field
    }
    return copy as Value
  }
}

/**
 * Adds a condition between the parts of a value. `problem` completes a sentence about the value.
 */
export function refine<Value>(
  shape: Shape<Value>,
  problem: string,
  holds: (value: Value) => boolean,
): Shape<Value> {
  return (value) => {
    const checked = shape(value)
    if (holds(checked)) return checked
    throw new ShapeError(problem)
  }
}

function checkPart<Value>(shape: Shape<Value>, value: unknown, at: string | number): Value {
  try {
    return shape(value)
  } catch (error) {
    if (error instanceof ShapeError)
      error.path = (typeof at === 'number' ? `[${at}]` : `.${at}`) + error.path
    throw error
  }
}
