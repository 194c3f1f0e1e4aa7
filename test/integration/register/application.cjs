// An application that knows nothing of quorumlite. Its migration fails if two instances run it at once.
// It ends by itself, unless it is started with `serve`. It then runs the SQL that it is sent.

const { createServer } = require('node:net')
const { setTimeout: pause } = require('node:timers/promises')

const addon = {}
process.dlopen(addon, 'stand-in.node')
const db = new addon.exports.Database('app.db')
const all = (sql) =>
  new Promise((resolve, reject) => {
    const statement = new addon.exports.Statement(db, sql)
    statement.all((error, rows) => (error ? reject(error) : resolve(rows)))
  })

async function main() {
  if ((await all("select 1 from sqlite_master where name = 't'")).length === 0) {
    await pause(300)
    await all('create table t (v)')
    await all('insert into t values ("seed")')
  }
  if (process.argv[2] !== 'serve') return console.log(JSON.stringify(await all('select v from t')))
  createServer().listen(0, '127.0.0.1', () => process.send('ready'))
  process.on('message', (sql) => {
    if (sql === 'exit') process.exit(7)
    void all(sql).then((rows) => process.send(rows))
  })
}
void main()
