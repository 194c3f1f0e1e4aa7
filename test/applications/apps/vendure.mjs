// Vendure: TypeORM 0.3 on better-sqlite3. It defines `regexp` on its connection.

import assert from 'node:assert/strict'

const graphql = (instance, session, query) =>
  instance.call('POST', '/admin-api', { query }, session)

export default {
  name: 'vendure-3.8.2',
  packages: ['@vendure/core@3.8.2', 'better-sqlite3@13.2.0', '--legacy-peer-deps'],
  file: 'vendure.sqlite',
  files: {
    'index.cjs': `const { bootstrap, DefaultJobQueuePlugin } = require('@vendure/core')
      bootstrap({
        apiOptions: { hostname: '127.0.0.1', port: Number(process.env.PORT) },
        authOptions: { tokenMethod: 'bearer', superadminCredentials: { identifier: 'admin', password: 'of-the-test' } },
        dbConnectionOptions: { type: 'better-sqlite3', database: 'vendure.sqlite', synchronize: true },
        paymentOptions: { paymentMethodHandlers: [] },
        plugins: [DefaultJobQueuePlugin.init({})],
      })`,
  },
  command: 'exec node index.cjs',
  env: () => ({ VENDURE_DISABLE_TELEMETRY: 'true' }),
  readyPath: '/health',
  async signIn(instance) {
    const login = 'mutation { login(username: "admin", password: "of-the-test") { __typename } }'
    const { headers } = await graphql(instance, {}, login)
    const session = { authorization: `Bearer ${headers.get('vendure-auth-token')}` }
    // The application's function ignores case.
    const search = '{ roles(options: { filter: { code: { regex: "^__SUPER" } } }) { totalItems } }'
    assert.equal((await graphql(instance, session, search)).json.data.roles.totalItems, 1)
    return session
  },
  write: (instance, session, key) =>
    graphql(
      instance,
      session,
      `mutation { createCustomer(input: { firstName: "A", lastName: "${key}", emailAddress: "${key}@example.com" }) { __typename } }`,
    ),
  read: (instance, session) =>
    graphql(instance, session, '{ customers(options: { take: 20 }) { items { id lastName } } }'),
  keysSql: 'select lastName as key from customer',
}
