// n8n: its own fork of TypeORM, with a pool of sqlite3 connections. It listens before it migrates,
// and starts a child process.

const OWNER = { email: 'owner@example.com', firstName: 'A', lastName: 'B', password: 'Password1' }

export default {
  name: 'n8n-2.41.1',
  packages: ['n8n@2.41.1'],
  file: '.n8n/database.sqlite',
  command: 'exec n8n start',
  env: ({ index }) => ({
    N8N_LISTEN_ADDRESS: '127.0.0.1',
    N8N_PORT: String(8000 + index),
    N8N_RUNNERS_BROKER_PORT: String(8100 + index),
    N8N_ENCRYPTION_KEY: 'the-key-of-the-test',
    N8N_SECURE_COOKIE: 'false',
    N8N_DIAGNOSTICS_ENABLED: 'false',
    N8N_VERSION_NOTIFICATIONS_ENABLED: 'false',
    N8N_TEMPLATES_ENABLED: 'false',
  }),
  readyPath: '/healthz/readiness',
  async signIn(instance) {
    const { headers } = await instance.call('POST', '/rest/owner/setup', OWNER)
    return { cookie: headers.get('set-cookie').split(';')[0] }
  },
  write: (instance, session, name) =>
    instance.call('POST', '/rest/workflows', { name, nodes: [], connections: {} }, session),
  read: (instance, session) => instance.call('GET', '/rest/workflows?take=20', undefined, session),
  keysSql: 'select name as key from workflow_entity',
}
