// The server of Lighthouse CI: Sequelize on sqlite3, with migrations by Umzug.

import { createHash } from 'node:crypto'

export default {
  name: 'lighthouse-ci-0.15.1',
  packages: ['@lhci/server@0.15.1', '@lhci/cli@0.15.1', 'sqlite3@6.0.1'],
  file: 'lhci.db',
  command:
    'exec lhci server --port $PORT --host 127.0.0.1 --storage.storageMethod=sql --storage.sqlDialect=sqlite --storage.sqlDatabasePath=lhci.db',
  readyPath: '/version',
  signIn: async (instance) => (await instance.call('POST', '/v1/projects', { name: 'site' })).json,
  write(instance, { id, token }, key) {
    const hash = createHash('sha1').update(key).digest('hex')
    const build = {
      lifecycle: 'unsealed',
      hash,
      branch: 'main',
      commitMessage: key,
      runAt: new Date(),
    }
    const headers = { 'x-lhci-build-token': token }
    return instance.call('POST', `/v1/projects/${id}/builds`, { ...build, projectId: id }, headers)
  },
  read: (instance, { id }) => instance.call('GET', `/v1/projects/${id}/builds?limit=20`),
  keysSql: 'select commitMessage as key from builds',
}
