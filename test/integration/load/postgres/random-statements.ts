// Random statements on decimal and time columns, for PostgreSQL and for its imported copy.

import type { Random } from '../../../unit/sqlite/support.ts'

export interface Statement {
  /** `{{a|b}}` stands for `a` in PostgreSQL, and for `b` in quorumlite. */
  readonly sql: string
  readonly parameters: readonly (string | number | bigint)[]
  readonly mayBeRefused: boolean
}

const DECIMALS = ['price', 'rate', 'long', 'free', 'whole']
const STAMPS = ['at', 'local']
const COMPARISONS = ['=', '<>', '<', '<=', '>', '>=', 'is distinct from']
const NUMBERS = [
  '0',
  '1',
  '2',
  '3',
  '7',
  '50',
  '100',
  '0.1',
  '0.2',
  '0.30',
  '1.005',
  '2.675',
  '19.99',
  '9.50',
  '0.005',
  '99999.995',
  '1e2',
  '2.5e-3',
  '100.010000000000000001',
  '12345678901234567890.123456789',
]
const DAYS = ['1969-12-31', '1999-12-31', '2000-01-01', '2024-02-28', '2024-02-29', '2024-03-01']
const CLOCKS = ['00:00:00', '08:00:00', '12:00:00', '23:59:59']
const FRACTIONS = ['', '', '.5', '.123', '.1235', '.123456', '.9999996']

export class RandomStatements {
  readonly #random: Random
  /** The digits of a second's fraction that the time columns have. */
  readonly #precision: number
  #parameters: (string | number | bigint)[] = []

  constructor(random: Random, precision: number) {
    this.#random = random
    this.#precision = precision
  }

  /** The tables and their rows, in PostgreSQL. */
  schema(): string {
    const p = this.#precision
    const value = (make: () => string): string => (this.#random.below(7) === 0 ? 'null' : make())
    const rows = Array.from({ length: 24 }, (_, id) => {
      const small = (): string => this.#signed(this.#pick(NUMBERS.slice(0, 15)))
      const any = (): string => this.#signed(this.#pick(NUMBERS))
      const stamp = (): string =>
        this.#random.below(12) === 0 ? "'infinity'" : `'${this.#stampText()}'`
      const makers = [
        small,
        small,
        any,
        any,
        small,
        small,
        stamp,
        stamp,
        stamp,
        () => `'${this.#clockText()}'`,
      ]
      return `(${id}, ${this.#random.below(5)}, ${makers.map(value).join()})`
    })
    return `
      create table t (id int primary key, n int not null, price numeric(9,2), rate numeric(15,6),
        long numeric(40,12), free numeric, whole numeric(12), cash money,
        at timestamptz(${p}), local timestamp(${p}), day date, clock time(${p}),
        doubled numeric(20,1) generated always as (price * 2.05 + whole) stored,
        fee numeric(6,2) default 1.005, check (free is null or free <> 77.70));
      insert into t values ${rows.join()};
      create index on t (price); create index on t (long); create index on t (at); create index on t (day);
      create view totals as select n, sum(price) as price, max(free) as free, avg(long) as long, max(at) as at from t group by n;`
  }

  next(): Statement {
    this.#parameters = []
    const mayBeRefused = this.#random.below(12) === 0
    const sql = mayBeRefused
      ? this.#unusual()
      : this.#random.below(4) === 0
        ? this.#write()
        : this.#query()
    return { sql, parameters: this.#parameters, mayBeRefused }
  }

  #query(): string {
    const [d, c] = [(): string => this.#decimal(2), (): string => this.#condition()]
    const [column, stamp] = [this.#pick(DECIMALS), this.#pick([...STAMPS, 'day', 'clock'])]
    const aggregate = (): string =>
      `${this.#pick(['sum', 'min', 'max', 'avg'])}(${this.#decimal(1)})`
    const order = `${this.#pick(['asc', 'desc'])} nulls last`
    return this.#one(
      () => `select ${d()}, ${d()} from t order by id`,
      () => `select id from t where ${c()} order by id`,
      () =>
        `select id from t where ${c()} ${this.#pick(['and', 'or', 'and not'])} ${c()} order by id`,
      () => `select id, ${d()} as x from t order by x ${order}, id limit 9`,
      () => `select distinct ${d()} from t order by 1 ${order}`,
      () =>
        `select ${aggregate()}, sum(distinct ${d()}), count(distinct ${d()}) from t where ${c()}`,
      () =>
        `select n, ${aggregate()} from t group by n having ${aggregate()} ${this.#comparison()} ${this.#number()} order by n`,
      () => `select ${d()} as x, count(*) from t group by 1 order by 1 ${order}`,
      () =>
        `select x * 2, y from (select id, ${d()} as x, ${stamp} as y from t) s where x ${this.#comparison()} ${this.#number()} order by id`,
      () =>
        `with s as materialized (select id, ${d()} as x from t) select max(a.x - b.x) from s a join s b on a.x < b.x`,
      () =>
        `select ${d()} from t ${this.#pick(['union', 'union all', 'intersect', 'except'])} select ${this.#pick([column, 'n', this.#literal()])} from t order by 1 ${order}`,
      () =>
        `select id from t where ${d()} in (select ${this.#pick([...DECIMALS, 'n'])} from t) order by id`,
      () =>
        `select id from t where ${column} > (select ${aggregate()} from t u where u.n = t.n) order by id`,
      () =>
        `select id from t where (n, ${column}) ${this.#pick(['=', '>', '<='])} (2, ${this.#number()}) order by id`,
      () =>
        `select ${this.#pick(['sum', 'min', 'max'])}(${d()}) over (order by id rows 2 preceding), rank() over (order by ${d()} ${order}) from t order by id`,
      () =>
        `select ${column} - lag(${column}, 1, 0.5) over (partition by n order by id) from t order by id`,
      () =>
        `select n, price + long, at from totals where ${this.#pick(['price', 'free', 'long'])} ${this.#comparison()} ${this.#number()} order by n`,
      () =>
        `with recursive r(i, x) as (select 0, cast(0 as numeric) union all select i + 1, x + coalesce(${column}, 0.1) from r join t on id = i) select x from r where x > ${this.#number()} order by i`,
      () => `select min(${stamp}), max(${stamp}), count(distinct ${stamp}) from t where ${c()}`,
      () =>
        `select a.id, b.id from t a join t b on a.${this.#pick(['at', 'day'])} ${this.#pick(['=', '<'])} b.${this.#pick(['local', 'day'])} where a.n = 1 order by 1, 2`,
      () =>
        `select id from t where ${this.#pick(['at', 'day'])} in (select ${this.#pick(['local', 'day'])} from t) order by id`,
      () =>
        `select at from t union select ${this.#pick(['local', 'day'])} from t order by 1 ${order}`,
      () =>
        `select ${this.#time()}, day + n, nullif(day, 'infinity') - '2000-01-01' from t order by id`,
      () =>
        `select sum(cash), max(cash * n), min(cash + cash) from t where cash > '${this.#pick(['0', '1.01', '9.5'])}'`,
      () =>
        `select cast(${column} as text), cast(${d()} as bigint), cast(${stamp} as text), ${column} || '' from t order by id`,
    )
  }

  #write(): string {
    const [column, stamp] = [this.#pick(DECIMALS), this.#pick([...STAMPS, 'day'])]
    const returning = `returning id, ${column}, ${stamp}, clock, doubled, fee, ${column} * 3`
    const insert = `insert into t (id, n, ${column}, ${stamp}, clock)`
    const row = (id: number): string =>
      `(${id}, 0, ${this.#number()}, ${this.#stamp()}, '${this.#clockText()}')`
    return this.#one(
      () => `update t set ${column} = ${this.#operand(2)} where ${this.#condition()} ${returning}`,
      () =>
        `update t set ${column} = ${column} + ${this.#number()}, ${stamp} = ${this.#stamp()} ${returning}`,
      () => `update t set ${stamp} = ${this.#time()}, clock = nullif(at, 'infinity') ${returning}`,
      () =>
        `update t set (${column}, ${stamp}) = (select avg(price), max(local) from t u where u.id < 0 or u.n = 9) ${returning}`,
      () =>
        `update t set ${column} = s.x from (select n as k, sum(n * 0.1) + max(doubled) as x from t group by n) s where k = n ${returning}`,
      () => `${insert} values ${row(100)} ${returning}`,
      () =>
        `with v(k, x) as (values (1, ${this.#literal()}), (2, ${this.#literal()})) update t set ${column} = x from v where k = n ${returning}`,
      () => `${insert} values ${row(100)}, ${row(101)}, ${row(102)} ${returning}`,
      () =>
        `${insert} select id + 100, n, ${this.#operand(2)}, ${this.#time()}, clock from t ${returning}`,
      () =>
        `${insert} values ${row(3)} on conflict (id) do update set ${column} = t.${column} + excluded.${column} * 1.5, ${stamp} = excluded.${stamp} where t.${stamp} < excluded.${stamp} ${returning}`,
      () => `delete from t where ${this.#condition()} ${returning}`,
    )
  }

  /** PostgreSQL may reject these as well. */
  #unusual(): string {
    const [column, stamp] = [this.#pick(DECIMALS), this.#pick([...STAMPS, 'day', 'clock'])]
    const value = this.#pick([
      `${stamp} + 1`,
      `${stamp} * 2`,
      `${stamp} / 1000`,
      `-${stamp}`,
      `${stamp} like '2024%'`,
      `${stamp} > price`,
      `sum(${stamp})`,
      `abs(${stamp})`,
      'at > clock',
      `${stamp} > 'soon'`,
      `${column} > 'many'`,
      `${column} / 0`,
      `sqrt(abs(${column}))`,
      `power(${column}, 2)`,
      `${column} & 1`,
      'cash / 3',
      'cash * 0.333',
      'day + 0.5',
      `sum(n) over (order by ${column} range 0.1 preceding)`,
    ])
    return `select ${value} from t order by 1 nulls last`
  }

  #condition(): string {
    const not = this.#pick(['', 'not '])
    const column = this.#pick(DECIMALS)
    return this.#one(
      () => `${column} ${this.#comparison()} ${this.#operand(1)}`,
      () => `${this.#operand(1)} ${this.#comparison()} ${this.#decimal(1)}`,
      () => `${this.#decimal(1)} ${not}between ${this.#number()} and ${this.#operand(0)}`,
      () => `${this.#literal()} between ${column} and ${this.#decimal(0)}`,
      () => `${this.#decimal(1)} ${not}in (${this.#literal()}, ${this.#literal()}, ${column})`,
      () => `${this.#time()} ${this.#comparison()} ${this.#stamp()}`,
      () => `${this.#time()} ${this.#comparison()} ${this.#time()}`,
      () => `${this.#pick([...STAMPS, 'day'])} ${not}between ${this.#stamp()} and ${this.#stamp()}`,
      () => `${this.#pick([...STAMPS, 'day'])} ${not}in (${this.#stamp()}, ${this.#stamp()})`,
      () =>
        `${this.#time()} ${this.#comparison()} ${this.#pick(['current_timestamp', 'current_date', 'current_date - 7', "{{now() - interval '1 day'|datetime('now', '-1 day')}}"])}`,
      () => `clock ${this.#comparison()} ${this.#bound(this.#clockText())}`,
    )
  }

  /** An expression whose type is numeric. */
  #decimal(depth: number): string {
    if (depth === 0) return this.#pick(DECIMALS)
    const [d, o] = [(): string => this.#decimal(depth - 1), (): string => this.#operand(depth - 1)]
    return this.#one(
      d,
      () => `(${d()} ${this.#pick(['+', '-', '*'])} ${o()})`,
      () => `(${o()} ${this.#pick(['+', '-', '*'])} ${d()})`,
      () =>
        `(${this.#pick(DECIMALS)} ${this.#pick(['/', '%'])} ${this.#pick(['3', '0.7', 'nullif(n, 0)', 'nullif(rate, 0)'])})`,
      () => `${this.#pick(['coalesce', 'nullif'])}(${d()}, ${o()})`,
      () => `case when n < 2 then ${o()} when ${d()} > 1 then ${d()} end`,
      () => `case ${d()} when ${this.#literal()} then ${this.#literal()} else ${d()} end`,
      () => `${this.#pick(['abs', 'round', 'ceil', 'floor', 'trunc', 'sign', '-'])}(${d()})`,
      () => `round(${d()}, ${this.#random.below(5) - 1})`,
      () => `cast(${d()} as numeric(30, ${this.#random.below(4)}))`,
    )
  }

  #operand(depth: number): string {
    return this.#one(
      () => this.#decimal(depth),
      () => this.#number(),
      () => this.#number(),
      () =>
        this.#pick([
          'n',
          '(n * 0.1)',
          '(0.1 + 0.2)',
          '(7 / 2)',
          '(1 / 3.0)',
          'coalesce(null, 1.10)',
          '(select 0.1 * 3)',
        ]),
    )
  }

  #time(): string {
    const column = this.#pick(STAMPS)
    return this.#one(
      () => column,
      () => column,
      () => 'day',
      () => `coalesce(${column}, ${this.#pick(['at', 'day', `'${this.#pick(DAYS)} 12:00'`])})`,
      () => `case when n > 2 then day else ${column} end`,
      () => `cast(${column} as date)`,
      () => `date(${column})`,
      () => `(day - ${this.#random.below(3)})`,
      () => `coalesce({{${column} + interval '1 day'|datetime(${column}, '+1 day')}}, at)`,
    )
  }

  #number(): string {
    if (this.#random.below(3) > 0) return this.#literal()
    const text = this.#signed(this.#pick(NUMBERS))
    return this.#bound(
      this.#one<string | number | bigint>(
        () => text,
        () => Number(text),
        () => BigInt(this.#random.below(200)),
      ),
      true,
    )
  }

  #literal(): string {
    const text = this.#signed(this.#pick(NUMBERS))
    return text.startsWith('-') ? `(${text})` : text
  }

  #stamp(): string {
    return this.#bound(
      this.#one(
        () => this.#stampText(),
        () => this.#stampText(),
        () => this.#pick([...DAYS, 'infinity']),
        () => new Date(`${this.#pick(DAYS)}T12:00:00.123Z`).toISOString(),
      ),
    )
  }

  #stampText(): string {
    const zone = this.#pick(['', '', 'Z', '+00', '+02:00', '-0530', ' +01'])
    return `${this.#pick(DAYS)}${this.#pick([' ', 'T'])}${this.#clockText()}${zone}`
  }

  #clockText(): string {
    return this.#pick(CLOCKS) + this.#pick(FRACTIONS)
  }

  #bound(value: string | number | bigint, isNumber: boolean = false): string {
    if (!isNumber && this.#random.below(2) === 0) return `'${value}'`
    const name = `$${this.#parameters.push(value)}`
    return isNumber ? `{{${name}::numeric|${name}}}` : name
  }

  #comparison(): string {
    return this.#pick(COMPARISONS)
  }

  #signed(digits: string): string {
    return this.#random.below(4) === 0 ? `-${digits}` : digits
  }

  #one<T = string>(...choices: (() => T)[]): T {
    return this.#pick(choices)()
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!
  }
}
