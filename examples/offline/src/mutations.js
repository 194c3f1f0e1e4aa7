// The writes that a browser may make. Each runs there at once, and later again on the server, whose
// result counts.

import { defineMutations, mutation } from 'quorumlite/sync'
import * as v from 'valibot'

const PRICE = 20
const Booking = v.object({ id: v.pipe(v.string(), v.uuid()), seat: v.string() })

export const mutations = defineMutations({
  book: mutation(Booking, async (tx, { id, seat }, { user, side, reject }) => {
    // The constraints of the schema would refuse these too, but could not say why in such words.
    const [taken] = await tx.query('select owner from booking where seat = ?', [seat])
    if (taken) reject(`${String(taken.owner)} booked it first. You have not been charged.`)
    const { changes } = await tx.execute(
      'update wallet set balance = balance - ? where owner = ? and balance >= ?',
      [PRICE, user, PRICE],
    )
    if (changes === 0) reject('You do not have enough credits.')
    // Only the server's run confirms the booking, so the page can tell the two apart.
    await tx.execute('insert into booking values (?, ?, ?, ?)', [id, seat, user, side === 'server'])
  }),

  cancel: mutation(Booking, async (tx, { id }, { user }) => {
    const { changes } = await tx.execute('delete from booking where id = ? and owner = ?', [
      id,
      user,
    ])
    if (changes === 0) return
    await tx.execute('update wallet set balance = balance + ? where owner = ?', [PRICE, user])
  }),
})
