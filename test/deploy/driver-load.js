// A client in the cluster, which writes and reads through the name of the Service until its input
// ends. It prints a line for each acknowledged write, and exits with 1 at the first failed call.

import { connect } from 'quorumlite'

const secret = { file: process.env.QUORUMLITE_SECRET_FILE }
const client = await connect({ addresses: [process.argv[2]], secret })
process.stdin.resume()
for (let writes = 1; !process.stdin.readableEnded; writes++) {
  await client.execute("insert into call values ('driver')")
  const [{ seen }] = await client.query("select count(*) as seen from call where path = 'driver'")
  if (seen !== writes) throw new Error(`a read has seen ${Number(seen)} of ${writes} writes`)
  console.log(writes)
}
await client.close()
