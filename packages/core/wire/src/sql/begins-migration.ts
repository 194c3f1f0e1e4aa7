import { firstWord } from '../browser/tokenizer.ts'
import { FOREIGN_KEYS_UNSET } from './internal-statements.ts'
import { createsTemporaryObject } from './temporary-objects.ts'

const MAINTENANCE_VERBS = ['create', 'alter', 'drop', 'reindex', 'analyze']

/** Whether other writes continue beside a long transaction from this statement on. */
export function beginsMigration(sql: string): boolean {
  if (sql.includes(FOREIGN_KEYS_UNSET)) return true
  return MAINTENANCE_VERBS.includes(firstWord(sql)) && !createsTemporaryObject(sql)
}
