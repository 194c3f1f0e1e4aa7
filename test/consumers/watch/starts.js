// A service that counts its starts, and never closes its node.

import { open } from 'quorumlite'

const { db } = await open({ dataDir: 'data', bootstrap: true })
await db.execute('create table if not exists start (id integer primary key)')
const { lastInsertRowid } = await db.execute('insert into start default values')
console.log(`start ${lastInsertRowid}`)
