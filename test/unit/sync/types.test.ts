// `npm run types` checks this file. Nothing in it runs.

import { defineMutations, mutation, type QueuedMutation } from '@quorumlite/sync'
import type { openSynced } from '@quorumlite/sync/node'
import * as v from 'valibot'
import { expectTypeOf, test } from 'vitest'

const mutations = defineMutations({
  async book(tx, { seat }: { seat: number }, { user }) {
    expectTypeOf(user).toEqualTypeOf<string>()
    expectTypeOf(await tx.query<{ n: number }>('', [seat])).toEqualTypeOf<{ n: number }[]>()
    // @ts-expect-error A generated id would differ on the server.
    return (await tx.execute('')).lastInsertRowid as unknown
  },
  reset: (tx) => tx.execute(''),
  parsed: mutation(v.pipe(v.string(), v.transform(Number)), (tx, seat) => {
    expectTypeOf(seat).toEqualTypeOf<number>()
    return tx.execute('', [seat])
  }),
})

type Synced = Awaited<ReturnType<typeof openSynced<typeof mutations>>>

test('the types of the definitions carry over to calls and rejections', () => {
  expectTypeOf((db: Synced) => {
    expectTypeOf(db.mutate.book({ seat: 1 })).toEqualTypeOf<Promise<QueuedMutation>>()
    void db.mutate.reset()
    void db.mutate.parsed('7')
    // @ts-expect-error The seat is a number.
    void db.mutate.book({ seat: '1' })
    // @ts-expect-error The arguments are required.
    void db.mutate.book()
    // @ts-expect-error A call has the input of the schema, not its output.
    void db.mutate.parsed(7)
    expectTypeOf<keyof typeof db.mutate>().toEqualTypeOf<'book' | 'reset' | 'parsed'>()
    db.onRejected((it) => {
      if (it.name === 'book') expectTypeOf(it.args).toEqualTypeOf<{ seat: number }>()
    })
  }).toBeFunction()
})
