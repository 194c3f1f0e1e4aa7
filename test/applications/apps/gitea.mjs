// Gitea: beside SQLite, its directory has Git repositories, queues in LevelDB, and a search index.

import { installFromConda } from '../../../scripts/install-application.mjs'
import { fileForm } from '../http.mjs'

const [USER, PASSWORD] = ['alice', 'the-password']
const ISSUES = `/api/v1/repos/${USER}/project/issues`

const settings = ({ appPort }) => `
; The user is root only within the namespace of the trial.
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${appPort}
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
SECRET_KEY = the-secret-of-the-test
[session]
PROVIDER = file
[attachment]
ALLOWED_TYPES = */*
[cron.update_checker]
ENABLED = false
`

export default {
  install: () => installFromConda('gitea=1.25.5'),
  command: 'exec gitea web --work-path "$PWD" --config "$PWD/app.ini"',
  files: (machine) => ({ 'app.ini': settings(machine) }),
  readyPath: '/api/healthz',

  setUp(machine) {
    const form = { user_name: USER, email: 'a@example.com', password: PASSWORD, retype: PASSWORD }
    return machine.post('/user/sign_up', new URLSearchParams(form))
  },
  /** The API takes a token, and downloads take the cookie of a browser's session. */
  async logIn(machine) {
    const form = new URLSearchParams({ user_name: USER, password: PASSWORD })
    const { cookie } = await machine.post('/user/login', form)
    const { json } = await machine.post(
      `/api/v1/users/${USER}/tokens`,
      { name: 'trial', scopes: ['all'] },
      { authorization: `Basic ${btoa(`${USER}:${PASSWORD}`)}` },
    )
    return { api: { authorization: `token ${json().sha1}` }, browser: { cookie } }
  },
  async prepare(machine, { api }) {
    const repository = { name: 'project', private: true, auto_init: true }
    await machine.post('/api/v1/user/repos', repository, api)
    await machine.post(ISSUES, { title: 'Attachments' }, api)
  },
  read: (machine, { api }) => machine.get(`${ISSUES}?limit=20`, api),
  write: (machine, { api }, title) => machine.post(ISSUES, { title }, api),
  upload: (machine, { api }, name, bytes) =>
    machine.post(`${ISSUES}/1/assets`, fileForm('attachment', name, bytes), api),
  download: (machine, { browser }, { uuid }) => machine.get(`/attachments/${uuid}`, browser),

  database: () => 'gitea.db',
  rows: (select) => select('select name as key from issue where id > 1'),
  uploads: (select) => select('select name as key, uuid from attachment'),
}
