// n8n: a pool of sqlite3 connections in WAL mode, and a child process. It generates the key of its
// logins into its directory. An upload is a call of a webhook, whose execution keeps the file.

import { until } from '@quorumlite/harness/wait'
import { installFromNpm } from '../../../scripts/install-application.mjs'
import { fileForm } from '../http.mjs'
import { PATIENTLY } from '../machines.mjs'

const OWNER = { email: 'owner@example.com', firstName: 'A', lastName: 'B', password: 'Password1' }
const WEBHOOK = {
  id: 'webhook',
  name: 'Webhook',
  type: 'n8n-nodes-base.webhook',
  typeVersion: 2,
  position: [0, 0],
  webhookId: 'upload',
  parameters: { httpMethod: 'POST', path: 'upload', responseMode: 'lastNode', options: {} },
}

/** While n8n starts, it answers every request with a text and the status 200. Only JSON is a success. */
async function post(machine, path, body, session) {
  return (await machine.post(path, body, session)).json().data
}

export default {
  install: () => installFromNpm('n8n@2.41.1', 24),
  command: 'exec n8n start',
  flags: ['--exclude', '.cache', '--exclude', 'n8nEventLog*', '--exclude', 'crash.journal'],
  env: ({ appPort, directory }) => ({
    N8N_USER_FOLDER: directory,
    N8N_LISTEN_ADDRESS: '127.0.0.1',
    N8N_PORT: String(appPort),
    N8N_RUNNERS_BROKER_PORT: String(appPort + 100),
    N8N_PROXY_HOPS: '1',
    N8N_SECURE_COOKIE: 'false',
    N8N_DIAGNOSTICS_ENABLED: 'false',
    N8N_VERSION_NOTIFICATIONS_ENABLED: 'false',
    N8N_TEMPLATES_ENABLED: 'false',
  }),
  readyPath: '/healthz/readiness',

  setUp: (machine) => post(machine, '/rest/owner/setup', OWNER),
  async logIn(machine) {
    const account = { emailOrLdapLoginId: OWNER.email, password: OWNER.password }
    const { cookie } = await machine.post('/rest/login', account)
    return { cookie }
  },
  async prepare(machine, session) {
    const workflow = { name: 'Uploads', nodes: [WEBHOOK], connections: {} }
    const { id, versionId } = await post(machine, '/rest/workflows', workflow, session)
    await post(machine, `/rest/workflows/${id}/activate`, { versionId }, session)
    // n8n activates a workflow after its answer. A GET then gets a hint at the right method.
    const isRegistered = () =>
      machine.get('/webhook/upload').catch(({ message }) => message.includes('a POST request'))
    await until(isRegistered, 'the webhook to be registered', PATIENTLY)
  },
  read: (machine, session) => machine.get('/rest/workflows?take=20', session),
  write: (machine, session, name) =>
    post(machine, '/rest/workflows', { name, nodes: [], connections: {} }, session),
  upload: (machine, _session, name, bytes) =>
    post(machine, '/webhook/upload', fileForm('file', name, bytes)),
  download: (machine, session, { id }) =>
    machine.get(`/rest/binary-data?action=download&id=${encodeURIComponent(id)}`, session),

  database: () => '.n8n/database.sqlite',
  rows: (select) => select(`select name as key from workflow_entity where name != 'Uploads'`),
  uploads: (select) =>
    select(`
      select (select value from json_each(data) where value like 'key-%') as key,
             (select value from json_each(data) where value like 'filesystem-v2:%') as id
      from execution_entity join execution_data on executionId = execution_entity.id
      where status = 'success'`),
}
