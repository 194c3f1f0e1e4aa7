import type { Gateway } from '../api/gateway.ts'
import { SqlClient } from '../api/sql-client.ts'
import { listColumns } from '../sql/schema.ts'
import { Field } from '../ui/controls.tsx'
import { Loaded } from '../ui/states.tsx'
import { useResource } from '../ui/use-resource.ts'

export interface TableChoice {
  readonly table: string
  /** Undefined for the whole table. */
  readonly columns?: readonly string[] | undefined
}

/** Lets the user limit a grant to one table or view, and to some of its columns. */
export function TablePicker(props: {
  gateway: Gateway
  database: string
  choice: TableChoice | undefined
  onChange: (choice: TableChoice | undefined) => void
}) {
  const { gateway, database, choice, onChange } = props
  const schema = useResource(
    (signal) => listColumns(new SqlClient(gateway, database), signal),
    [database],
  )
  const tables = [...(schema.data?.keys() ?? [])].toSorted((a, b) => a.localeCompare(b))
  const all = (choice && schema.data?.get(choice.table)) ?? []
  const checked = choice?.columns ?? all
  const toggle = (column: string): void => {
    const columns = all.filter((it) => checked.includes(it) !== (it === column))
    onChange({ table: choice!.table, columns: columns.length < all.length ? columns : undefined })
  }
  return (
    <Loaded from={schema}>
      {() => (
        <>
          <Field label="Table or view">
            <select
              onChange={({ currentTarget }) => {
                const table = tables[currentTarget.selectedIndex - 1]
                onChange(table === undefined ? undefined : { table })
              }}
            >
              <option>The whole database</option>
              {tables.map((table) => (
                <option>{table}</option>
              ))}
            </select>
          </Field>
          {choice && (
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
              <p class="field-help">Columns that are added later are not granted.</p>
            </div>
          )}
        </>
      )}
    </Loaded>
  )
}
