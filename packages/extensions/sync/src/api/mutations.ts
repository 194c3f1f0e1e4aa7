// The definitions of mutations, which a device and the server share.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import { SyncError } from './sync-error.ts'

/** A value of SQLite. Integers beyond ±(2^53 - 1) are bigints. */
export type SqlValue = null | number | bigint | string | Uint8Array
export type Row = Record<string, SqlValue>
/** The values for the `?` of a statement. A boolean becomes 1 or 0. */
export type SqlParameters = readonly (SqlValue | boolean)[]

/** The transaction of a mutation. It behaves alike on a device and on the server. */
export interface MutationTransaction {
  /**
   * Runs one statement, and resolves with the number of rows that it has changed, and the rows of
   * its RETURNING clause. There is no `lastInsertRowid`, because a generated id differs on the
   * server: pass ids as arguments. A device refuses to generate an INTEGER PRIMARY KEY.
   *
   * @throws an error whose `code` begins with CONSTRAINT, or is SQL_ERROR or STATEMENT_REFUSED
   * @example
   * defineMutations({
   *   async cancel(tx, { id }: { id: string }, { user, reject }) {
   *     const { changes } = await tx.execute('delete from booking where id = ? and owner = ?', [id, user])
   *     if (changes === 0) reject('This is not your booking.')
   *   },
   * })
   */
  execute<T = Row>(sql: string, params?: SqlParameters): Promise<{ changes: number; rows: T[] }>
  /**
   * Resolves with the rows of one statement.
   *
   * @throws an error whose `code` is SQL_ERROR or STATEMENT_REFUSED
   * @example
   * defineMutations({
   *   async close(tx, _args: void, { reject }) {
   *     const open = await tx.query('select 1 from booking')
   *     if (open.length > 0) reject('There are bookings.')
   *   },
   * })
   */
  query<T = Row>(sql: string, params?: SqlParameters): Promise<T[]>
}

export interface MutationContext {
  /** The `user` that `authorize` has returned. A device has it from its first sync. */
  readonly user: string
  /** Where this run happens. Only the server has the tables that are not synced. */
  readonly side: 'device' | 'server'
  /**
   * Undoes the mutation, and ends it with the code REJECTED. The device gets `message`.
   *
   * @example
   * defineMutations({
   *   async book(_tx, { seat }: { seat: number }, { reject }) {
   *     if (seat > 40) reject('There is no such seat.')
   *   },
   * })
   */
  readonly reject: (message: string) => never
}

/**
 * The code of a mutation. It runs many times, on the device and on the server, so it must have no
 * other effects than those of `tx`.
 */
export type MutationFunction<Args> = (
  tx: MutationTransaction,
  args: Args,
  context: MutationContext,
) => Promise<unknown>

/** A mutation whose arguments are checked by a schema. {@link mutation} makes one. */
export interface CheckedMutation<Input = unknown> {
  readonly schema: StandardSchemaV1<Input, unknown>
  readonly run: MutationFunction<never>
}

/** Mutations by their names. */
export type Mutations = Readonly<Record<string, MutationFunction<never> | CheckedMutation>>

/** The arguments with which a device calls a mutation. */
export type ArgsOf<M> =
  M extends CheckedMutation<infer Input>
    ? Input
    : M extends (tx: never, args: infer Args, context: never) => unknown
      ? Args
      : never

/**
 * Defines the writes that devices may make. Import the result on both sides. The types of the
 * arguments carry over to `db.mutate`.
 *
 * Arguments are JSON values, bigints and Uint8Arrays. A device can send any, so check them with
 * {@link mutation}. Keep an old mutation for as long as devices may have it in their queues.
 *
 * @throws SyncError INVALID_ARGUMENT if a definition is neither a function nor made by `mutation`
 * @example
 * const mutations = defineMutations({
 *   async book(tx, { id, seat }: { id: string; seat: number }, { user }) {
 *     await tx.execute('insert into booking (id, seat, owner) values (?, ?, ?)', [id, seat, user])
 *   },
 * })
 */
export function defineMutations<M extends Mutations>(mutations: M): M {
  for (const [name, it] of Object.entries(mutations)) {
    if (typeof it !== 'function' && typeof it?.run !== 'function')
      throw new SyncError('INVALID_ARGUMENT', `mutation '${name}' is not a function`)
  }
  return mutations
}

/**
 * Gives a mutation a schema for its arguments, of any library that implements Standard Schema, such
 * as Zod, Valibot or ArkType. Arguments that do not fit are refused with INVALID_ARGUMENT.
 *
 * @example
 * const mutations = defineMutations({
 *   cancel: mutation(v.object({ id: v.string() }), async (tx, { id }, { user }) => {
 *     await tx.execute('delete from booking where id = ? and owner = ?', [id, user])
 *   }),
 * })
 */
export function mutation<Input, Output>(
  schema: StandardSchemaV1<Input, Output>,
  run: MutationFunction<Output>,
): CheckedMutation<Input> {
  return { schema, run }
}

/** Whether a mutation of this name is defined. Inherited names such as `constructor` are not. */
export function hasMutation(mutations: Mutations, name: string): boolean {
  return Object.hasOwn(mutations, name)
}

/**
 * Checks the arguments of a mutation, and returns the function that runs it.
 *
 * @throws SyncError INVALID_ARGUMENT
 */
export async function bindMutation(
  mutations: Mutations,
  name: string,
  args: unknown,
  { user, side }: Pick<MutationContext, 'user' | 'side'>,
): Promise<(tx: MutationTransaction) => Promise<unknown>> {
  if (!hasMutation(mutations, name))
    throw new SyncError('INVALID_ARGUMENT', `there is no mutation '${name}'`)
  const definition = mutations[name]!
  const context = { user, side, reject }
  if (typeof definition === 'function') return (tx) => definition(tx, args as never, context)
  const result = await definition.schema['~standard'].validate(args)
  if (!result.issues) return (tx) => definition.run(tx, result.value as never, context)
  const [issue] = result.issues
  const path = (issue?.path ?? []).map((it) => `.${String(typeof it === 'object' ? it.key : it)}`)
  throw new SyncError('INVALID_ARGUMENT', `${name}: args${path.join('')}: ${issue?.message}`)
}

function reject(message: string): never {
  throw new SyncError('REJECTED', message)
}
