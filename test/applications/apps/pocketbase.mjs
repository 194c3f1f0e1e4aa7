// PocketBase: SQLite translated to Go, in WAL mode. Its restore swaps the content of the directory
// while the databases are open, and then replaces its own process.

import { until } from '@quorumlite/harness/wait'
import { installFromGo } from '../../../scripts/install-application.mjs'
import { fileForm } from '../http.mjs'
import { PATIENTLY } from '../machines.mjs'

const ACCOUNT = { identity: 'admin@example.com', password: 'the-password' }
const NOTES = '/api/collections/notes/records'

export default {
  install: () =>
    installFromGo('pocketbase', 'github.com/pocketbase/pocketbase/examples/base', 'v0.40.4'),
  command: `[ -e data/data.db ] || pocketbase superuser create --dir data ${ACCOUNT.identity} ${ACCOUNT.password}
    exec pocketbase serve --dir data --migrationsDir data/migrations --http 127.0.0.1:$PORT`,
  readyPath: '/api/health',

  async logIn(machine) {
    const { json } = await machine.post('/api/collections/_superusers/auth-with-password', ACCOUNT)
    return { authorization: json().token }
  },
  prepare(machine, session) {
    const fields = [
      { name: 'title', type: 'text' },
      { name: 'file', type: 'file' },
    ]
    return machine.post('/api/collections', { name: 'notes', type: 'base', fields }, session)
  },
  read: (machine, session) => machine.get(`${NOTES}?perPage=20`, session),
  write: (machine, session, title) => machine.post(NOTES, { title }, session),
  upload: (machine, session, title, bytes) =>
    machine.post(NOTES, fileForm('file', `${title}.bin`, bytes, { title }), session),
  download: (machine, session, { id, file }) =>
    machine.get(`/api/files/notes/${id}/${file}`, session),

  backUp: (machine, session) => machine.post('/api/backups', { name: 'backup.zip' }, session),
  async restore(machine, session) {
    const count = async () => (await machine.get(NOTES, session)).json().totalItems
    const before = await count()
    // PocketBase answers first, and restores afterwards.
    await machine.post('/api/backups/backup.zip/restore', {}, session)
    const isRestored = async () => (await count().catch(() => before)) < before
    await until(isRestored, 'the backup to be restored', PATIENTLY)
  },

  database: () => 'data.db',
  rows: (select) => select(`select title as key from notes where file = ''`),
  uploads: (select) => select(`select title as key, id, file from notes where file != ''`),
}
