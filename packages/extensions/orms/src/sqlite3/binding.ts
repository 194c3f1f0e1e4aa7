// The classes of node-sqlite3's native addon. An instance is either emulated, or the native one.
// Both kinds have one prototype, because applications and the library itself add methods to it.

import { EventEmitter } from 'node:events'
import type { Target } from '../connection.ts'
import {
  type Callback,
  EmulatedDatabase,
  EmulatedStatement,
  takeCallback,
} from './emulated-database.ts'

type Class = new (...args: unknown[]) => EventEmitter

export interface Binding {
  readonly Database: Class
  readonly Statement: Class
  readonly Backup: Class
}

/** Returns what the connections to a file use; undefined if the native addon opens that file. */
export type FindTarget = (filename: string) => Target | Promise<Target> | undefined

const OPEN_READONLY = 1
/** OPEN_READWRITE, OPEN_CREATE and OPEN_FULLMUTEX. */
const DEFAULT_MODE = 0x1_0006
const EMULATED = Symbol('emulated')

interface Owner extends EventEmitter {
  [EMULATED]?: object
}

export function createBinding(findTarget: FindTarget, native?: Binding): Binding {
  const Database = defineClass(
    'Database',
    'close exec wait loadExtension serialize parallelize configure interrupt',
    native?.Database,
    (owner, filename, ...rest) => {
      if (typeof filename !== 'string') throw new TypeError('String expected')
      const found = findTarget(filename)
      if (!found) return undefined
      const mode = typeof rest[0] === 'number' ? rest[0] : DEFAULT_MODE
      const isReadOnly = (mode & 3) === OPEN_READONLY
      const target = Promise.resolve(found).then((it) => (isReadOnly ? { ...it, isReadOnly } : it))
      Object.defineProperties(owner, { filename: { value: filename }, mode: { value: mode } })
      // `cached.Database` passes undefined after the callback.
      return new EmulatedDatabase(owner, target, takeCallback(rest.filter((it) => it)))
    },
  )
  // Sequelize reports the ids of a bulk insert only if the class has this name.
  const Statement = defineClass(
    'Statement',
    'bind get run all each reset finalize',
    native?.Statement,
    (owner, database, sql, onError) => {
      const emulated = (database as Owner | undefined)?.[EMULATED] as EmulatedDatabase | undefined
      if (!emulated) return undefined
      if (typeof sql !== 'string') throw new TypeError('SQL query expected')
      Object.defineProperty(owner, 'sql', { value: sql })
      return new EmulatedStatement(owner, emulated, sql, onError as Callback | undefined)
    },
  )
  const Backup = defineClass('Backup', '', native?.Backup, (_, database) => {
    if (!(database as Owner | undefined)?.[EMULATED]) return undefined
    throw new Error("a replicated database has no backup(). Run 'quorumlite export FILE' instead")
  })
  return { Database, Statement, Backup }
}

/** `emulate` returns the object that gets the calls of `methods`, or undefined to use `Native`. */
function defineClass(
  name: string,
  methods: string,
  Native: Class | undefined,
  emulate: (owner: Owner, ...args: unknown[]) => object | undefined,
): Class {
  function Defined(this: Owner, ...args: unknown[]): unknown {
    if (!new.target) throw new TypeError("Class constructors cannot be invoked without 'new'")
    const emulated = emulate(this, ...args)
    if (!emulated) return Reflect.construct(Native!, args, new.target)
    return Object.defineProperty(this, EMULATED, { value: emulated })
  }
  const inherited = (Native ?? EventEmitter).prototype as object
  const prototype = Object.setPrototypeOf(Defined.prototype, inherited) as object
  for (const method of methods.match(/\w+/g) ?? []) {
    function value(this: Owner, ...args: unknown[]): unknown {
      const emulated = this[EMULATED]
      const found = Reflect.get(emulated ?? inherited, method) as () => unknown
      return Reflect.apply(found, emulated ?? this, args)
    }
    Object.defineProperty(prototype, method, { value, writable: true, configurable: true })
  }
  return Object.defineProperty(Defined, 'name', { value: name }) as unknown as Class
}
