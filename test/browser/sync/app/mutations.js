import { defineMutations } from '@quorumlite/sync'

// Nothing here is idempotent, so a mutation that is lost or doubled shows in the rows. The column
// `side` shows a row that a device has written, and should never have committed.
export const mutations = defineMutations({
  async add(tx, { label, count = 1, bytes = 0 }, { side }) {
    await tx.execute(
      `with recursive n(i) as (values (1) union all select i + 1 from n where i < ?)
       insert into item (label, side, padding) select ?, ?, zeroblob(?) from n`,
      [count, label, side, bytes],
    )
    await tx.execute('update total set items = items + ?', [count])
  },
  async mark(tx, prefix) {
    await tx.execute(`update item set label = label || '!' where label like ? || '%'`, [prefix])
  },
  async refusedByServer(_tx, _args, { side, reject }) {
    if (side === 'server') reject('The server says no.')
  },
})
