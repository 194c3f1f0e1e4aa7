import type { Client } from '@quorumlite/client'
import type { Attack } from '@quorumlite/harness/hostile/attack'
import { fileOf, MANY_VIEWS, SLOW_CHECK } from '@quorumlite/harness/hostile/slow-files'
import { SLOW_STATEMENTS } from '@quorumlite/harness/hostile/slow-statements'

type Send = (client: Client, select: string) => Promise<unknown>

const WAYS: Readonly<Record<string, Send>> = {
  query: (client, select) => client.query(select, [], { readFrom: 'leader', timeoutMs: 1000 }),
  write: (client, select) =>
    client.execute(`insert into sink (v) ${select}`, [], { timeoutMs: 1000 }),
  transaction: (client, select) => client.transaction((tx) => tx.query(select)),
}

const { 'common table expressions': ctes, 'window functions': windows, ...calls } = SLOW_STATEMENTS

const KINDS: Readonly<Record<string, readonly string[]>> = {
  'slow compilation': [ctes!, windows!],
  'slow function': Object.values(calls),
  // The nodes of this suite load inject-traps.cjs.
  'trap in SQLite': ["select /* trap in sqlite */ datetime('now')"],
}

const FILES = { 'a slow CHECK': SLOW_CHECK, '100,000 views': MANY_VIEWS }

/** Statements and files that SQLite does not finish by itself. */
export const ENGINE_ATTACKS: readonly Attack[] = [
  ...Object.entries(KINDS).flatMap(([kind, selects]) =>
    Object.entries(WAYS).map(([way, send]): Attack => ({
      name: `engine: ${kind}, ${way}`,
      isAloneOnly: kind.startsWith('trap'),
      async run(target) {
        const client = await target.connect()
        let sent = 0
        await target.repeat(3, () => send(client, selects[sent++ % selects.length]!))
      },
    })),
  ),
  ...Object.entries(FILES).map(([name, script]): Attack => ({
    name: `engine: file with ${name}`,
    async run(target) {
      const [client, file] = await Promise.all([target.connect(), fileOf(script)])
      await target.repeat(1, () =>
        client.importDatabase('loaded', file, { timeoutMs: 1000, replace: true }),
      )
    },
  })),
  {
    name: 'engine: trap in the page store, once',
    isAloneOnly: true,
    run: async (target) =>
      target.count((await target.connect()).execute('select /* trap in store */ 1')),
  },
]
