import type { Gateway } from '../api/gateway.ts'
import { SqlClient } from '../api/sql-client.ts'
import { listColumns } from '../sql/schema.ts'
import { Field } from '../ui/controls.tsx'
import { Loaded } from '../ui/states.tsx'
import { useResource } from '../ui/use-resource.ts'

export interface TableChoice {
  readonly table: string
  /** Undefined for the whole table, including its future columns. */
  readonly columns?: readonly string[] | undefined
}

interface TablePickerProps<Other> {
  readonly gateway: Gateway
  readonly database: string
  /** The choices that come before the tables, with their texts. */
  readonly others: readonly (readonly [Other, string])[]
  readonly choice: TableChoice | Other
  readonly onChange: (choice: TableChoice | Other) => void
}

/** Lets the user limit a grant or a revocation to one table or view, and to some of its columns. */
export function TablePicker<Other extends string>(props: TablePickerProps<Other>) {
  const { gateway, database, others, choice, onChange } = props
  const schema = useResource(
    (signal) => listColumns(new SqlClient(gateway, database), signal),
    [database],
  )
  const tables = [...(schema.data?.keys() ?? [])].toSorted((a, b) => a.localeCompare(b))
  return (
    <Loaded from={schema}>
      {(columnsByTable) => (
        <>
          <Field label="Table or view">
            <select
              onChange={({ currentTarget: { selectedIndex: i } }) =>
                onChange(others[i]?.[0] ?? { table: tables[i - others.length]! })
              }
            >
              {others.map(([other, text]) => (
                <option selected={other === choice}>{text}</option>
              ))}
              {tables.map((table) => (
                <option selected={typeof choice === 'object' && choice.table === table}>
                  {table}
                </option>
              ))}
            </select>
          </Field>
          {typeof choice === 'object' && (
            <ColumnPicker
              all={columnsByTable.get(choice.table) ?? []}
              chosen={choice.columns}
              onChange={(columns) => onChange({ table: choice.table, columns })}
            />
          )}
        </>
      )}
    </Loaded>
  )
}

function ColumnPicker(props: {
  all: readonly string[]
  chosen: TableChoice['columns']
  onChange: (chosen: TableChoice['columns']) => void
}) {
  const { all, chosen, onChange } = props
  const checked = chosen ?? all
  const toggle = (column: string): void =>
    onChange(all.filter((it) => checked.includes(it) !== (it === column)))
  return (
    <div role="group" aria-label="Columns">
      <span class="field-label">Columns</span>
      <div class="chips">
        {all.map((column) => (
          <label>
            <input
              type="checkbox"
              checked={checked.includes(column)}
              onChange={() => toggle(column)}
            />
            {column}
          </label>
        ))}
      </div>
      <label class="check">
        <input
          type="checkbox"
          checked={!chosen}
          onChange={() => onChange(chosen ? undefined : all)}
        />
        The whole table, including future columns
      </label>
    </div>
  )
}

/** Returns the name of the chosen table or columns, for a message. Throws if no column is chosen. */
export function describeChoice(database: string, { table, columns }: TableChoice): string {
  if (columns?.length === 0) throw new Error('Choose at least one column.')
  return `${database}.${table}${columns ? ` (${columns.join(', ')})` : ''}`
}
