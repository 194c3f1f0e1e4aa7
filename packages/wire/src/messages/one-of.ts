/** One alternative of a message that holds exactly one of several: which, and its value. */
export type OneOf<Values> = {
  [Kind in keyof Values]: { readonly kind: Kind; readonly value: Values[Kind] }
}[keyof Values]

export type Empty = Readonly<Record<never, never>>
