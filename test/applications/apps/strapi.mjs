// Strapi: Knex on better-sqlite3. The files are those of a new project with one content type.

const factory = (kind, options = '') =>
  `module.exports = require('@strapi/strapi').factories.createCore${kind}('api::note.note'${options})`
const exported = (value) => `module.exports = ${JSON.stringify(value)}`
const SECRET = 'the-secret-of-the-test'

export default {
  name: 'strapi-5.61.0',
  packages: [
    '@strapi/strapi@5.61.0',
    '@strapi/plugin-users-permissions@5.61.0',
    'better-sqlite3@13.2.0',
    'react@18',
    'react-dom@18',
    'react-router-dom@6',
    'styled-components@6',
  ],
  file: '.tmp/data.db',
  files: {
    'package.json': {
      name: 'notes',
      dependencies: { '@strapi/strapi': '*', '@strapi/plugin-users-permissions': '*' },
      strapi: { telemetryDisabled: true },
    },
    'public/uploads/.keep': '',
    'favicon.png': '',
    'config/server.js': `module.exports = { host: '127.0.0.1', port: Number(process.env.PORT), app: { keys: ['a', 'b'] }, logger: { updates: { enabled: false } } }`,
    'config/database.js': exported({
      connection: {
        client: 'sqlite',
        connection: { filename: '.tmp/data.db' },
        useNullAsDefault: true,
      },
    }),
    'config/admin.js': exported({
      serveAdminPanel: false,
      auth: { secret: SECRET },
      apiToken: { salt: SECRET },
      transfer: { token: { salt: SECRET } },
      secrets: { encryptionKey: SECRET },
    }),
    'src/api/note/content-types/note/schema.json': {
      kind: 'collectionType',
      collectionName: 'notes',
      info: { singularName: 'note', pluralName: 'notes', displayName: 'Note' },
      attributes: { title: { type: 'string' } },
    },
    'src/api/note/controllers/note.js': factory('Controller'),
    'src/api/note/services/note.js': factory('Service'),
    'src/api/note/routes/note.js': factory(
      'Router',
      ', { config: { find: { auth: false }, create: { auth: false } } }',
    ),
  },
  command: 'exec strapi start',
  env: () => ({ JWT_SECRET: SECRET, STRAPI_TELEMETRY_DISABLED: 'true' }),
  readyPath: '/_health',
  signIn: () => ({}),
  write: (instance, _, title) => instance.call('POST', '/api/notes', { data: { title } }),
  read: (instance) => instance.call('GET', '/api/notes'),
  keysSql: 'select title as key from notes',
}
