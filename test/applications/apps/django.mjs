// Django under gunicorn, with the project in notes/. Two worker processes open the database for each
// request, with a rollback journal.

import { installFromPypi } from '../../../scripts/install-application.mjs'
import { fileForm } from '../http.mjs'

const ACCOUNT = new URLSearchParams({ username: 'admin', password: 'the-password' })
const ANONYMOUS = { cookie: `csrftoken=${'a'.repeat(32)}` }

/** Django compares Origin with Host, so this fails if a gate changes the latter. */
function submit(machine, path, form, { cookie }) {
  const [, token] = /csrftoken=(\w+)/.exec(cookie)
  return machine.post(path, form, { cookie, origin: machine.url, 'x-csrftoken': token })
}

export default {
  install: () => installFromPypi('django==5.2.20', 'django-axes==8.3.1', 'gunicorn==27.0.1'),
  // The upgrade has migrations of django-axes, which records the logins.
  installEarlier: () => installFromPypi('django==5.1.15', 'django-axes==6.4.0', 'gunicorn==27.0.1'),
  command: `django-admin migrate --run-syncdb &&
    exec gunicorn --workers 2 --bind 127.0.0.1:$PORT 'django.core.wsgi:get_wsgi_application()'`,
  env: () => ({
    DJANGO_SETTINGS_MODULE: 'notes.settings',
    PYTHONPATH: import.meta.dirname,
    PYTHONDONTWRITEBYTECODE: '1',
  }),
  readyPath: '/health',

  setUp: (machine) => submit(machine, '/setup', ACCOUNT, ANONYMOUS),
  async logIn(machine) {
    const { cookie } = await submit(machine, '/login', ACCOUNT, ANONYMOUS)
    return { cookie }
  },
  read: (machine, session) => machine.get('/notes', session),
  write: (machine, session, title) =>
    submit(machine, '/notes', new URLSearchParams({ title }), session),
  upload: (machine, session, title, bytes) =>
    submit(machine, '/notes', fileForm('file', title, bytes, { title }), session),
  download: (machine, session, { id }) => machine.get(`/notes/${id}`, session),

  database: () => 'db.sqlite3',
  rows: (select) => select(`select title as key from notes_note where file = ''`),
  uploads: (select) => select(`select title as key, id from notes_note where file != ''`),
}
