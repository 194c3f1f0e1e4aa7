// The server of Actual Budget: better-sqlite3 with rollback journals. Each budget is an uploaded
// file, and has a database of its own for the changes that devices send.

import protobuf from 'protobufjs'
import { installFromNpm } from '../../../scripts/install-application.mjs'

const ACCOUNT = { password: 'the-password' }
const SyncRequest = protobuf
  .parse(
    `syntax = "proto3";
    message Change { string timestamp = 1; bytes content = 3; }
    message SyncRequest {
      repeated Change changes = 1; string fileId = 2; string groupId = 3; string since = 6;
    }`,
  )
  .root.lookupType('SyncRequest')
let requestCount = 0

/** Actual allows an address 500 requests a minute, so the trial acts as a proxy with many clients. */
function headersOf({ token }) {
  return { 'x-actual-token': token, 'x-forwarded-for': `192.0.2.${requestCount++ % 256}` }
}

function sync(machine, session, changes) {
  const since = new Date().toISOString()
  const request = { changes, fileId: 'budget', groupId: session.groupId, since }
  return machine.post('/sync/sync', SyncRequest.encode(request).finish(), {
    ...headersOf(session),
    'content-type': 'application/actual-sync',
  })
}

function upload(machine, session, name, bytes) {
  return machine.post('/sync/upload-user-file', bytes, {
    ...headersOf(session),
    'content-type': 'application/encrypted-file',
    'x-actual-file-id': name,
    'x-actual-name': name,
    'x-actual-format': '2',
  })
}

export default {
  install: () => installFromNpm('@actual-app/sync-server@26.9.0', 22),
  command: 'exec actual-server',
  flags: ['--trust-proxy'],
  env: ({ directory }) => ({
    ACTUAL_DATA_DIR: directory,
    ACTUAL_HOSTNAME: '127.0.0.1',
    ACTUAL_TRUSTED_PROXIES: '127.0.0.0/8',
  }),
  readyPath: '/health',

  setUp: (machine) => machine.post('/account/bootstrap', ACCOUNT),
  logIn: async (machine) => (await machine.post('/account/login', ACCOUNT)).json().data,
  async prepare(machine, session) {
    const { json } = await upload(machine, session, 'budget', Buffer.from('budget'))
    session.groupId = json().groupId
    await sync(machine, session, [])
  },
  read: (machine, session) => sync(machine, session, []),
  write(machine, session, key) {
    const device = String(requestCount).padStart(16, '0')
    const timestamp = `${new Date().toISOString()}-0000-${device}`
    return sync(machine, session, [{ timestamp, content: Buffer.from(key) }])
  },
  upload,
  download: (machine, session, { key }) =>
    machine.get('/sync/download-user-file', { ...headersOf(session), 'x-actual-file-id': key }),

  database: ({ groupId }) => `user-files/group-${groupId}.sqlite`,
  rows: (select) => select('select cast(content as text) as key from messages_binary'),
  uploads: (select) =>
    select(`select id as key from files where id != 'budget'`, 'server-files/account.sqlite'),
}
