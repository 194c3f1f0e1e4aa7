// A small service on SQLite that knows nothing of quorumlite: `node service.cjs DIRECTORY`.
// DRIVER is the path of better-sqlite3. Without it, each statement starts the sqlite3 shell.

const { execFileSync, spawn } = require('node:child_process')
const fs = require('node:fs')
const { createServer } = require('node:http')
const path = require('node:path')

const { DRIVER, DATABASE = 'app.db', JOURNAL_MODE = 'wal', PORT } = process.env
const locate = (name) => path.resolve(process.argv[2], name)
console.log(`the service has the id ${process.pid}`)
if (process.env.MIGRATES) fs.writeFileSync(locate('migrated'), '')
if (process.env.IS_BROKEN) process.exit(3)
if (process.env.DAEMONIZES) {
  spawn('sleep', ['600'], { detached: true, stdio: 'ignore' })
  process.exit(0)
}
const db = DRIVER && new (require(DRIVER))(locate(DATABASE))

/** Returns the values of the first column, separated by commas. */
function run(sql) {
  if (!db)
    return String(execFileSync('sqlite3', [locate(DATABASE), sql]))
      .trim()
      .replaceAll('\n', ',')
  const statement = db.prepare(sql)
  if (statement.reader) return statement.pluck().all().join()
  statement.run()
  return ''
}

run(`pragma journal_mode = ${JOURNAL_MODE}`)
// Frequent checkpoints make it likely that a fault meets one.
run('pragma wal_autocheckpoint = 50')
run('create table if not exists item (list, value, padding)')
run('create index if not exists item_by_list on item (list)')

/** Enters one directory at a time, so the file's absolute path may exceed PATH_MAX. */
function writeFile(name, text = '') {
  const home = process.cwd()
  try {
    process.chdir(locate('.'))
    for (const directory of name.split('/').slice(0, -1)) {
      if (!fs.existsSync(directory)) fs.mkdirSync(directory)
      process.chdir(directory)
    }
    fs.writeFileSync(path.basename(name), text)
  } finally {
    process.chdir(home)
  }
}

const ROUTES = {
  append: (list, value) => run(`insert into item values (${list}, ${value}, randomblob(300))`),
  list: (list) => run(`select value from item where list = ${list} order by rowid`),
  check: () => run('pragma integrity_check'),
  file: (name) => fs.readFileSync(locate(name)),
  user: () => String(process.getuid()),
  variable: (name) => process.env[name],
  health: () => 'ok',
  write: writeFile,
  /** Keeps a second database open. */
  open(name) {
    writeFile(name, 'SQLite format 3\0'.padEnd(4096))
    fs.openSync(locate(name), 'r+')
  },
  unreadable: (name) => fs.writeFileSync(locate(name), name, { mode: 0o200 }),
  hang: () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0),
  exit: () => process.exit(1),
  unlisten() {
    setInterval(() => undefined, 1_000)
    server.close()
  },
}

const server = createServer((request, response) => {
  const [, route, ...args] = request.url.split('/').map(decodeURIComponent)
  try {
    response.end(ROUTES[route](...args))
  } catch (error) {
    response.writeHead(500).end(error.message)
  }
}).listen(PORT, '127.0.0.1')

process.on('SIGTERM', () => server.close(() => db && db.close()))
process.on('SIGUSR2', () => ROUTES.append(0, 12))
