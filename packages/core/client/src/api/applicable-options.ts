// A call accepts the options of other calls, so that one object can serve for several. But a call that
// writes refuses those that would have changed its effect.

import { OptionError } from '@quorumlite/wire'

const WRITES = ['execute', 'batch', 'executeMany']
const TRANSACTIONS = ['transaction', 'begin']

const CALLS_OF_OPTION: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    readOnly: TRANSACTIONS,
    foreignKeysOff: WRITES,
    migration: WRITES,
    commit: ['executeMany'],
    onCommit: ['executeMany'],
    ifNotExists: ['createDatabase', 'copyDatabase'],
    ifExists: ['dropDatabase'],
    create: ['importDatabase'],
    ifEmpty: ['importDatabase'],
    replace: ['importDatabase'],
  }),
)

/**
 * An option that is false asks for nothing, so every call accepts it.
 *
 * @param call the name of the public method
 * @throws OptionError if `call` would ignore an option
 */
export function checkApplicable(call: string, options: object | undefined): void {
  for (const name in options) {
    // Other writes need no `retries`, because they survive a failover by themselves.
    const calls =
      name === 'retries' && call === 'begin' ? ['transaction'] : CALLS_OF_OPTION.get(name)
    if (!calls || calls.includes(call) || !(options as Record<string, unknown>)[name]) continue
    const others = calls.map((each) => `${each}()`).join(', ')
    throw new OptionError(name, `does not apply to ${call}(), only to ${others}`)
  }
}
