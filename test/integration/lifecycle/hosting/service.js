// A service as the README shows it. Its argument is the options of `open`, as JSON. It reports when
// it is open, and answers the commands of its parent.

import { open } from 'quorumlite'

process.once('disconnect', () => process.exit(1))
const ql = await open(JSON.parse(process.argv[2])).catch((error) => {
  process.send({ error: { code: error.code, message: error.message } }, () => process.exit(1))
  return new Promise(() => undefined)
})
await ql.db.execute('create table if not exists t (id text)')

const report = { acknowledged: [], errors: [], longestMs: 0 }
let isWriting = false
let writing

async function write() {
  for (let n = 0; isWriting; n++) {
    const id = `${process.pid}-${n}`
    const beganMs = performance.now()
    try {
      await ql.db.execute('insert into t values (?)', [id])
      report.acknowledged.push(id)
      const found = await ql.db.query(
        'select 1 from t where rowid > (select max(rowid) - 5000 from t) and id = ?',
        [id],
      )
      if (found.length !== 1) report.errors.push(`${id} is there ${found.length} times`)
    } catch (error) {
      report.errors.push(`${error.code}: ${error.message}`)
    }
    report.longestMs = Math.max(report.longestMs, performance.now() - beganMs)
    await new Promise((resolve) => setTimeout(resolve, 10))
  }
}

const commands = {
  write() {
    isWriting = true
    writing = write()
  },
  report: () => report,
  runsNode() {
    try {
      return ql.db.local.get('select 1 as one').one === 1
    } catch {
      return false
    }
  },
  ids: async () => (await ql.db.query('select id from t')).map(({ id }) => id),
  async close() {
    isWriting = false
    await writing
    await ql.close()
    return report
  },
}
process.on('message', async (name) => process.send({ result: await commands[name]() }))
process.send({})
