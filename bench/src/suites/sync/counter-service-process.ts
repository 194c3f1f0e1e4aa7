// The process of counter-service.ts. Its gateway is the reference, with the same way to the nodes.

import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { createSyncHandler } from '@quorumlite/sync/server'
import { connect } from 'quorumlite'
import { createGateway } from 'quorumlite/http'
import { DATABASE, mutations } from './counter-service.ts'

const [file, ...addresses] = process.argv.slice(2) as [string, ...string[]]
const gateway = createGateway({ addresses, database: DATABASE })
const handler = createSyncHandler(await connect({ addresses, secret: { file } }), {
  mutations,
  tables: ['counter'],
  authorize: ({ headers }) => ({
    database: DATABASE,
    user: headers.get('x-user')!,
    canWrite: true,
  }),
})
const server = createServer((request, response) =>
  (request.url!.startsWith('/sync/') ? handler : gateway).listener(request, response),
)
server.listen(0, '127.0.0.1', () => process.send!(String((server.address() as AddressInfo).port)))
process.once('disconnect', () => process.exit(1))
