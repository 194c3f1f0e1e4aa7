// Directus: Knex on sqlite3. One process migrates, and the next one serves.

const headers = { authorization: 'Bearer the-token-of-the-test' }

export default {
  name: 'directus-12.4.0',
  packages: ['directus@12.4.0'],
  // Its version of isolated-vm does not compile for Node 24.
  node: 22,
  earlier: {
    name: 'directus-12.3.1',
    packages: ['directus@12.3.1'],
    differing: { directus_migrations: 'has the time of each migration' },
  },
  file: 'database/data.db',
  files: { 'uploads/.keep': '', 'extensions/.keep': '' },
  command: 'directus bootstrap && exec directus start',
  env: ({ file }) => ({
    HOST: '127.0.0.1',
    DB_CLIENT: 'sqlite3',
    DB_FILENAME: file,
    SECRET: 'the-secret-of-the-test-which-is-long-enough',
    ADMIN_EMAIL: 'admin@example.com',
    ADMIN_PASSWORD: 'password',
    ADMIN_TOKEN: 'the-token-of-the-test',
    TELEMETRY: 'false',
    PROJECT_OWNER_ENABLED: 'false',
    PRESSURE_LIMITER_ENABLED: 'false',
    LOG_LEVEL: 'warn',
  }),
  readyPath: '/server/ping',
  signIn: () => headers,
  write: (instance, session, name) => instance.call('POST', '/folders', { name }, session),
  read: (instance, session) => instance.call('GET', '/folders?limit=20', undefined, session),
  keysSql: 'select name as key from directus_folders',
}
