import { ListFilter, X } from 'lucide'
import { useRef, useState } from 'preact/hooks'
import type { SqlClient } from '../../api/sql-client.ts'
import { ValueDialog } from '../../grid/value-dialog.tsx'
import { type Filter, isUnclear, operandOf, OPERATORS } from '../../sql/filter.ts'
import type { Table } from '../../sql/schema.ts'
import { toLiteral, toText, type Value } from '../../values.ts'
import { Button, Icon } from '../../ui/controls.tsx'
import { showDialog, showError } from '../../ui/dialogs.tsx'

interface FilterProps {
  readonly table: Table
  readonly filters: readonly Filter[]
  readonly onChange: (filters: readonly Filter[]) => void
}

export function FilterForm(props: FilterProps & { client: SqlClient }) {
  const { client, table } = props
  const { columns } = table
  const [filter, setFilter] = useState<Filter>({ column: 0, operator: '=', text: '' })
  const needsText = !filter.operator.startsWith('is ')
  const latest = useRef(props)
  latest.current = props
  const isChecking = useRef(false)
  const add = (added: Filter): void => {
    latest.current.onChange([...latest.current.filters, added])
    setFilter((now) => (now.text === filter.text ? { ...now, text: '' } : now))
  }
  const { name } = columns[filter.column]!
  const question = (
    <ValueDialog
      column={`${name} ${filter.operator}`}
      value={filter.text}
      action="Filter"
      question="This input can be compared as a number or as text, with different results. Write a number without thousands separators and with a decimal point, and choose the type that you mean."
      onChange={(value) => add(withValue(filter, value))}
    />
  )
  const submit = (event: Event): void => {
    event.preventDefault()
    if (isChecking.current) return
    isChecking.current = true
    isUnclear(client, table, filter)
      .then((asks) =>
        asks ? showDialog(question) : add(needsText ? filter : { ...filter, text: '' }),
      )
      .catch(showError('Filter'))
      .finally(() => (isChecking.current = false))
  }
  return (
    <form class="filter" onSubmit={submit}>
      <select
        aria-label="Column to filter by"
        onChange={({ currentTarget }) =>
          setFilter({ ...filter, column: currentTarget.selectedIndex })
        }
      >
        {columns.map(({ name }) => (
          <option>{name}</option>
        ))}
      </select>
      <select
        aria-label="Comparison"
        onChange={({ currentTarget }) =>
          setFilter({ ...filter, operator: OPERATORS[currentTarget.selectedIndex]! })
        }
      >
        {OPERATORS.map((operator) => (
          <option>{operator}</option>
        ))}
      </select>
      <input
        aria-label="Value to compare with"
        placeholder="value"
        disabled={!needsText}
        value={filter.text}
        onInput={({ currentTarget }) => setFilter({ ...filter, text: currentTarget.value })}
      />
      <Button type="submit" icon={ListFilter}>
        Filter
      </Button>
    </form>
  )
}

function withValue(filter: Filter, value: Value): Filter {
  if (value !== null) return { ...filter, text: toText(value), value }
  const { column, operator } = filter
  if (operator !== '=' && operator !== '≠')
    throw new Error('NULL is neither less nor greater than a value.')
  return { column, operator: operator === '=' ? 'is null' : 'is not null', text: '' }
}

/** Shows each value as an SQL literal, so that the user sees how it was understood. */
export function FilterChips({ table, filters, onChange }: FilterProps) {
  const { columns } = table
  const textOf = (filter: Filter): string => {
    const operand = operandOf(table, filter)
    return operand === undefined ? filter.text : toLiteral(operand)
  }
  if (filters.length === 0) return null
  return (
    <div class="toolbar chips">
      {filters.map((filter) => (
        <span class="chip">
          <b>{columns[filter.column]!.name}</b> {filter.operator} {textOf(filter)}
          <button
            type="button"
            aria-label={`Remove the filter on ${columns[filter.column]!.name}`}
            onClick={() => onChange(filters.filter((each) => each !== filter))}
          >
            <Icon of={X} size={12} />
          </button>
        </span>
      ))}
    </div>
  )
}
