// Notices what an application does with SQLite. Nothing starts here, because a launcher such as npm
// gets the same preload through NODE_OPTIONS.

import Module, { syncBuiltinESMExports } from 'node:module'
import { Server } from 'node:net'
import {
  redirectKnex,
  redirectSequelize,
  redirectSqlite3,
  redirectTypeorm,
  synchronousUse,
} from '../vendor/orms.ts'
import type { Application } from './application.ts'

type Exports = Record<string, { prototype: never }>

const KNEX_CLIENT = /knex[\\/]lib[\\/]dialects[\\/](better-)?sqlite3[\\/]index\.js$/
const SEQUELIZE_CONNECTIONS =
  /sequelize[\\/]lib[\\/]dialects[\\/]sqlite[\\/]connection-manager\.js$/
const TYPEORM_DATA_SOURCE = /typeorm[\\/](dist[\\/])?data-source[\\/]DataSource\.js$/

export function installHooks(application: Application): void {
  // A driver is recognized by its addon, which also a bundled or renamed copy of it has to load.
  after(process, 'dlopen', (_, [module]) => {
    const { exports } = module as { exports: Exports | undefined }
    if (!exports?.['Database'] || !exports['Statement'] || !exports['Backup']) return
    if ('OPEN_READONLY' in exports) redirectSqlite3(exports as never, application)
    else refuseSynchronous(exports, 'Database', 'better-sqlite3', application)
  })
  // These tools are CommonJS, also when an ES module imports them.
  after(Module.prototype, 'load', (module) => {
    const { filename, exports } = module as { filename: string; exports: Exports }
    if (KNEX_CLIENT.test(filename)) redirectKnex(exports['prototype'] as never, application)
    if (SEQUELIZE_CONNECTIONS.test(filename))
      redirectSequelize(exports['prototype'] as never, application)
    if (TYPEORM_DATA_SOURCE.test(filename))
      redirectTypeorm(exports['DataSource']!.prototype, application)
  })
  after(Server.prototype, 'listen', (server) => {
    const onListening = (): void => application.onListening((server as Server).address())
    ;(server as Server).prependOnceListener('listening', onListening)
  })
  if (process.send) after(process, 'send', (_, [it]) => it === 'ready' && application.endBoot())
  const builtIn = withoutWarning(() => process.getBuiltinModule('node:sqlite') as unknown)
  if (!builtIn) return
  refuseSynchronous(builtIn as Exports, 'DatabaseSync', 'node:sqlite', application)
  syncBuiltinESMExports()
}

function refuseSynchronous(
  exports: Exports,
  name: string,
  driver: string,
  application: Application,
): void {
  exports[name] = new Proxy(exports[name]!, {
    construct(Native, args: unknown[], newTarget) {
      if (application.matches(args[0]))
        throw synchronousUse(`opening ${String(args[0])} with ${driver}`)
      return Reflect.construct(Native as never, args, newTarget) as object
    },
  })
}

/** Calls `observe` after each call of a method that has returned. */
function after(
  owner: object,
  name: string,
  observe: (self: unknown, args: unknown[]) => unknown,
): void {
  const method = Reflect.get(owner, name) as (...args: unknown[]) => unknown
  Reflect.set(owner, name, function (this: unknown, ...args: unknown[]) {
    const result = method.apply(this, args)
    observe(this, args)
    return result
  })
}

/** Some versions of Node warn that `node:sqlite` is experimental, which this application may not use. */
function withoutWarning<T>(load: () => T): T {
  const emitWarning: unknown = Reflect.get(process, 'emitWarning')
  process.emitWarning = () => undefined
  try {
    return load()
  } finally {
    Reflect.set(process, 'emitWarning', emitWarning)
  }
}
