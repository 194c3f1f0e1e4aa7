// Directus: Knex on sqlite3, with a rollback journal. One process migrates, and the next one serves.

import { installFromNpm } from '../../../scripts/install-application.mjs'
import { fileForm } from '../http.mjs'

const ACCOUNT = { email: 'admin@example.com', password: 'the-password' }

export default {
  // Its version of isolated-vm does not compile for Node 24.
  install: () => installFromNpm('directus@12.4.0', 22),
  command: 'mkdir -p data/uploads extensions && directus bootstrap && exec directus start',
  env: () => ({
    HOST: '127.0.0.1',
    DB_CLIENT: 'sqlite3',
    DB_FILENAME: 'data/data.db',
    STORAGE_LOCAL_ROOT: 'data/uploads',
    SECRET: 'the-secret-of-the-test-which-is-long-enough',
    ADMIN_EMAIL: ACCOUNT.email,
    ADMIN_PASSWORD: ACCOUNT.password,
    TELEMETRY: 'false',
    PROJECT_OWNER_ENABLED: 'false',
    PRESSURE_LIMITER_ENABLED: 'false',
    LOG_LEVEL: 'warn',
  }),
  readyPath: '/server/ping',

  async logIn(machine) {
    const { cookie } = await machine.post('/auth/login', { ...ACCOUNT, mode: 'session' })
    return { cookie }
  },
  prepare(machine, session) {
    const fields = [
      { field: 'id', type: 'integer', schema: { is_primary_key: true, has_auto_increment: true } },
      { field: 'title', type: 'text' },
    ]
    const collection = { collection: 'notes', schema: {}, meta: {}, fields }
    return machine.post('/collections', collection, session)
  },
  read: (machine, session) => machine.get('/items/notes?limit=20', session),
  write: (machine, session, title) => machine.post('/items/notes', { title }, session),
  upload: (machine, session, name, bytes) =>
    machine.post('/files', fileForm('file', name, bytes), session),
  download: (machine, session, { id }) => machine.get(`/assets/${id}`, session),

  database: () => 'data.db',
  rows: (select) => select('select title as key from notes'),
  // Directus inserts the row before it receives the file, and names the file in it afterwards.
  uploads: (select) =>
    select('select filename_download as key, id from directus_files where filename_disk not null'),
}
