import { ListFilter, X } from 'lucide'
import { useState } from 'preact/hooks'
import type { Column } from '../../sql/schema.ts'
import { type Filter, OPERATORS } from '../../sql/table-query.ts'
import { Button, Icon } from '../../ui/controls.tsx'

interface FilterProps {
  readonly columns: readonly Column[]
  readonly filters: readonly Filter[]
  readonly onChange: (filters: readonly Filter[]) => void
}

export function FilterForm({ columns, filters, onChange }: FilterProps) {
  const [filter, setFilter] = useState<Filter>({ column: 0, operator: '=', text: '' })
  const needsText = !filter.operator.startsWith('is ')
  const submit = (event: Event): void => {
    event.preventDefault()
    onChange([...filters, needsText ? filter : { ...filter, text: '' }])
    setFilter({ ...filter, text: '' })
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

export function FilterChips({ columns, filters, onChange }: FilterProps) {
  if (filters.length === 0) return null
  return (
    <div class="toolbar chips">
      {filters.map((filter) => (
        <span class="chip">
          <b>{columns[filter.column]!.name}</b> {filter.operator} {filter.text}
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
