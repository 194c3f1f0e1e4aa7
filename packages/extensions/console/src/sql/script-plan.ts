// A temporary object lasts only until the end of its transaction, and each statement of a script is
// normally a transaction of its own. The part of a script that can use such an object is therefore
// wrapped in one transaction, in which savepoints stand for the script's own transactions.

import { GatewayError } from '../api/gateway-error.ts'
import { type ScriptStatement, setsForeignKeys } from './script.ts'

interface PlannedStatement {
  readonly sql: string
  /** The index of the script's statement. Undefined for a statement that the plan has added. */
  readonly index?: number
}

export interface ScriptPlan {
  readonly steps: readonly PlannedStatement[]
  /** The first and last statement that the added transaction covers. */
  readonly wrapped?: { readonly first: number; readonly last: number }
  /** Whether the plan rolls back a transaction that the script leaves open. */
  readonly rollsBack: boolean
}

const SAVEPOINT = 'quorumlite_script'
const CREATES_TEMPORARY =
  /^create (temp |temporary |(virtual )?(table|view|trigger) (if not exists )?temp  )/

/** @throws GatewayError if the added transaction would change what the script does */
export function planScript(statements: readonly ScriptStatement[], mayWrite: boolean): ScriptPlan {
  const steps = statements.map(({ sql }, index) => ({ sql, index }))
  const blocks = blocksOf(statements)
  const creation = statements.findIndex(({ words }) => CREATES_TEMPORARY.test(words.join(' ')))
  const last = statements.findLastIndex(({ words }) => !/^(pragma|vacuum)$/.test(words[0] ?? ''))
  const block = blocks.find(({ begin, end }) => begin < creation && creation < end)
  if (creation < 0 || creation === last || (block && block.end >= last))
    return { steps, rollsBack: false }

  const first = block?.begin ?? creation
  if (statements.slice(first, last).some(setsForeignKeys))
    throw new GatewayError({
      code: 'STATEMENT_REFUSED',
      message:
        'PRAGMA foreign_keys would have no effect, because statements that can use a temporary object run in one transaction.',
      hint: 'No statements were executed. Move the pragma to the start of the script.',
    })
  const undo = [{ sql: `ROLLBACK TO ${SAVEPOINT}` }, { sql: `RELEASE ${SAVEPOINT}` }]
  const inner = steps.slice(first, last + 1).flatMap((step): PlannedStatement[] => {
    const { index } = step
    if (blocks.some(({ begin }) => begin === index))
      return [{ sql: `SAVEPOINT ${SAVEPOINT}`, index }]
    const control = controlOf(statements[index]!)
    if (control === undefined || control === 'begin') return [step]
    // Without a savepoint, these fail as a misplaced COMMIT or ROLLBACK would.
    return control === 'commit' ? [{ ...undo[1]!, index }] : [{ ...undo[0]!, index }, undo[1]!]
  })
  const rollsBack = blocks.at(-1)?.end === Infinity
  return {
    steps: [
      ...steps.slice(0, first),
      { sql: mayWrite ? 'BEGIN IMMEDIATE' : 'BEGIN READ ONLY' },
      ...inner,
      ...(rollsBack ? undo : []),
      { sql: 'COMMIT' },
      ...steps.slice(last + 1),
    ],
    wrapped: { first, last },
    rollsBack,
  }
}

function controlOf({ words }: ScriptStatement): 'begin' | 'commit' | 'rollback' | undefined {
  const [verb] = words
  if (verb === 'rollback') return words.includes('to') ? undefined : verb
  return verb === 'end' ? 'commit' : verb === 'begin' || verb === 'commit' ? verb : undefined
}

/** Returns the script's own transactions. `end` is infinite for one that stays open. */
function blocksOf(statements: readonly ScriptStatement[]): { begin: number; end: number }[] {
  const blocks: { begin: number; end: number }[] = []
  for (const [i, statement] of statements.entries()) {
    const [control, latest] = [controlOf(statement), blocks.at(-1)]
    if (latest?.end !== Infinity) {
      if (control === 'begin') blocks.push({ begin: i, end: Infinity })
    } else if (control === 'commit' || control === 'rollback') latest.end = i
  }
  return blocks
}
