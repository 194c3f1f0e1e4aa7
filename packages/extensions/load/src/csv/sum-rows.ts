// Finds subtotals, totals and averages by arithmetic alone, in constant memory.

import { type ColumnSurvey, MARKS, type MarkSurvey, type Trait } from './column-survey.ts'

/** The numbers of one column, read with one decimal mark. */
interface Series {
  readonly index: number
  readonly column: ColumnSurvey
  readonly numbers: MarkSurvey
  readonly ruledOutBy: Trait
}

/** For each series, the sum and the count of its numbers that are not zero. */
type Tally = readonly { readonly sum: number; readonly count: number }[]

/** The state after a row of sums, where the range of a later sum may begin. */
interface Boundary {
  readonly all: Tally
  /** The part of `all` that is in rows of sums. */
  readonly repeated: Tally
  readonly lineCount: number
  readonly evidence: number
  /** The sums in this row, and the number of their summands. */
  readonly row: Tally
}

/** Small numbers often add up by chance. A sum's digits and up to three summands are evidence. */
const EVIDENCE_MIN = 5
/** In a long column, some sum occurs by chance, so the last one must be near the end. */
const ROWS_AFTER_MAX = 5
const BOUNDARIES_MAX = 16
const LINES_MAX = 1000

export class SumRows {
  readonly #columns: readonly (readonly Series[])[]
  readonly #boundaries: Boundary[]
  readonly #lines: number[] = []
  #rows = 0
  #rowsAfter = 0
  #first: { readonly line: number; readonly tally: Tally } | undefined

  constructor(columns: readonly ColumnSurvey[]) {
    this.#columns = columns.map((column, i) =>
      MARKS.map((mark, j): Series => {
        return { index: 2 * i + j, column, numbers: column[mark], ruledOutBy: `not ${mark}` }
      }),
    )
    const none = this.#tally(() => [0, 0])
    this.#boundaries = [{ all: none, repeated: none, row: none, lineCount: 0, evidence: 0 }]
  }

  /** The lines with sums, unless they may well be chance. */
  get lines(): readonly number[] {
    const isAtEnd = this.#rowsAfter <= ROWS_AFTER_MAX
    if (isAtEnd && this.#boundaries.at(-1)!.evidence >= EVIDENCE_MIN) return this.#lines
    if (!this.#first) return []
    const { line, tally } = this.#first
    const evidence = this.#agree(({ index, numbers }) => {
      const { sum } = tally[index]!
      return weigh(sum, numbers.sum - sum, numbers.summands - 1)
    })
    return evidence - this.#chance() >= EVIDENCE_MIN ? [line] : []
  }

  /** Call it for each row with numbers, after the columns have seen that row. */
  add(line: number, mayBeSum: boolean): void {
    if (!this.#first) {
      const tally = this.#tally(({ numbers }) => [mayBeSum ? numbers.sum : 0, 0])
      this.#first = { line, tally }
    }
    if (this.#lines.length === LINES_MAX) return
    this.#rows++
    this.#rowsAfter++
    const last = this.#boundaries.at(-1)!
    if (!mayBeSum || (this.#rowsAfter > ROWS_AFTER_MAX && this.#isSmall(line, last))) return
    for (let i = this.#boundaries.length - 1; i >= 0; i--) {
      const start = this.#boundaries[i]!
      // If a sum includes the sums within its range, those were data that added up by chance.
      if (this.#trySum(line, start, last) || (start !== last && this.#trySum(line, start, start)))
        return
    }
    if (this.#rowsAfter > 1) return
    const isAverage = this.#agree((series) => {
      const [value, { sum, count }] = [valueAt(series, line), last.row[series.index]!]
      return value === 0 ? -1 : Number(count > 1 && Math.abs(sum / count / value - 1) < 5e-3)
    })
    if (isAverage) this.#accept(line, last, 3, () => 0)
  }

  /** Whether each number is far below the sum of the rows after `last`. It saves time. */
  #isSmall(line: number, last: Boundary): boolean {
    for (const column of this.#columns)
      for (const series of column) {
        const value = valueAt(series, line)
        const sum = series.numbers.sum - value - last.all[series.index]!.sum
        if (2 * Math.abs(value) > Math.abs(sum)) return false
      }
    return true
  }

  /** Compares the row with the rows after `start`, without the sums up to `last`. */
  #trySum(line: number, start: Boundary, last: Boundary): boolean {
    const countOf = ({ index: i, numbers }: Series): number =>
      numbers.summands -
      1 -
      start.all[i]!.count -
      last.repeated[i]!.count +
      start.repeated[i]!.count
    const evidence = this.#agree((series) => {
      const value = valueAt(series, line)
      if (value === 0) return -1
      const i = series.index
      const outside = start.all[i]!.sum + last.repeated[i]!.sum - start.repeated[i]!.sum
      return weigh(value, series.numbers.sum - value - outside, countOf(series))
    })
    // A group of one row has a subtotal too, but a repeated value proves nothing.
    if (evidence === 0 || (evidence === 1 && start !== this.#boundaries.at(-1))) return false
    this.#accept(line, last, evidence > 1 ? evidence - this.#chance() : 0, countOf)
    return true
  }

  /** Numbers of both signs cancel out, so more rows give more sums by chance. */
  #chance(): number {
    const isSigned = this.#columns.some(([it]) => it!.column.first.has('negative'))
    return isSigned ? 3 * Math.min(2, Math.log10(this.#rows)) : 0
  }

  #accept(line: number, last: Boundary, evidence: number, countOf: (it: Series) => number): void {
    const boundaries = this.#boundaries
    boundaries.length = boundaries.indexOf(last) + 1
    this.#lines.length = last.lineCount
    this.#rowsAfter = 0
    boundaries.push({
      all: this.#tally(({ numbers }) => [numbers.sum, numbers.summands]),
      repeated: this.#tally((series) => {
        const [value, { sum, count }] = [valueAt(series, line), last.repeated[series.index]!]
        return [sum + value, count + Number(value !== 0)]
      }),
      row: this.#tally((series) => [valueAt(series, line), countOf(series)]),
      lineCount: this.#lines.push(line),
      evidence: last.evidence + evidence,
    })
    if (boundaries.length > BOUNDARIES_MAX) boundaries.splice(1, 1)
  }

  /** Returns the best evidence if most columns have some, and else 0. Those with -1 do not count. */
  #agree(evidenceOf: (series: Series) => number): number {
    let best = 0
    let lead = 0
    for (const column of this.#columns) {
      let evidence = -1
      for (const series of column) {
        const found = evidenceOf(series)
        if (found > 0 && series.column.first.has(series.ruledOutBy)) continue
        evidence = Math.max(evidence, found)
      }
      if (evidence >= 0) lead += evidence > 0 ? 1 : -1
      best = Math.max(best, evidence)
    }
    return lead > 0 ? best : 0
  }

  #tally(of: (series: Series) => [sum: number, count: number]): Tally {
    return this.#columns.flatMap((it) => it.map(of)).map(([sum, count]) => ({ sum, count }))
  }
}

/** A total may have been computed before its summands were rounded. */
export function isSum(value: number, sum: number, count: number): boolean {
  return count > 0 && Math.abs(sum - value) <= (count > 2 ? 1e-3 : 1e-9) * Math.abs(value)
}

function weigh(value: number, sum: number, count: number): number {
  if (value === 0) return -1
  if (!isSum(value, sum, count)) return 0
  const digits = value.toExponential().replaceAll(/e.*|\D/g, '').length
  return count === 1 ? 1 : Math.min(count, 3) + digits
}

function valueAt({ column, numbers }: Series, line: number): number {
  return column.lastLine === line ? numbers.last : 0
}
