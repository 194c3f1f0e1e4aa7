import type { Chance } from './random.ts'
import type { ScriptRecord, SortMode } from '../script.ts'

export interface QueryShape {
  readonly sort?: SortMode
  readonly label?: string
}

/** Builds a script. The expected results are added later by regenerate.ts. */
export class ScriptWriter {
  readonly records: ScriptRecord[] = []

  comment(...lines: readonly string[]): void {
    const text = lines.map((line) => `# ${line}`).join('\n')
    this.records.push({ kind: 'comment', text, attached: false })
  }

  hashThreshold(values: number): void {
    this.records.push({ ...UNCONDITIONAL, kind: 'hash-threshold', values })
  }

  /** DDL, and DML whose number of changed rows is not compared. */
  statement(...texts: readonly string[]): void {
    for (const sql of texts) {
      this.records.push({ ...UNCONDITIONAL, kind: 'statement', sql, expected: { ok: true } })
    }
  }

  /** DML whose number of changed rows is compared. */
  change(...texts: readonly string[]): void {
    for (const sql of texts) {
      const expected = { ok: true, changes: 0 } as const
      this.records.push({ ...UNCONDITIONAL, kind: 'statement', sql, expected })
    }
  }

  /** `types` has one letter for each column, as in the format. */
  query(types: string, sql: string, { sort = 'nosort', label }: QueryShape = {}): void {
    this.records.push({ ...UNCONDITIONAL, kind: 'query', sql, types, sort, label, expected: [] })
  }
}

/** Writes the script of one subject. */
export interface Generator {
  readonly name: string
  readonly write: (script: ScriptWriter, chance: Chance) => void
}

const UNCONDITIONAL = { line: 0, skipIf: [], onlyIf: [] } as const
