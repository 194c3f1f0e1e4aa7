import { useState } from 'preact/hooks'
import { loadCsv } from '../../api/file-transfer.ts'
import type { Gateway } from '../../api/gateway.ts'
import { GatewayError } from '../../api/gateway-error.ts'
import { Field } from '../../ui/controls.tsx'
import { Dialog, type Fields, toast } from '../../ui/dialogs.tsx'
import { plural } from '../../ui/format.ts'

interface CsvDialogProps {
  readonly gateway: Gateway
  readonly database: string
  readonly tables: readonly string[]
  readonly onLoaded: (table: string) => void
}

/** The query parameter, its label, and its choices, if it has any. */
type CsvOption = readonly [string, string, Readonly<Record<string, string>>?]

const OPTIONS: readonly CsvOption[] = [
  ['encoding', 'Encoding'],
  ['separator', 'Separator'],
  ['decimal', 'Decimal', { point: 'Point: 1,234.5', comma: 'Comma: 1.234,5' }],
  ['dateOrder', 'Date order', { dmy: 'Day first', mdy: 'Month first', ymd: 'Year first' }],
  ['headerLine', 'Header line'],
  ['columns', 'Columns'],
  ['skipLines', 'Skip lines'],
  ['skipColumns', 'Skip columns'],
  ['text', 'Text columns'],
  ['null', 'Null'],
  ['apostrophes', 'Apostrophes', { remove: 'Remove', keep: 'Keep' }],
  ['shortRows', 'Short rows', { true: 'Accept' }],
  ['exact', 'Exact', { true: 'Yes' }],
]

export function CsvDialog({ gateway, database, tables, onLoaded }: CsvDialogProps) {
  const [file, setFile] = useState<File>()
  const [typed, setTyped] = useState<string>()
  const [showsOptions, setShowsOptions] = useState(false)
  const table = typed ?? file?.name.replace(/\.\w+$/, '') ?? ''
  const exists = tables.some((name) => name.toLowerCase() === table.toLowerCase())
  const submit = async (field: Fields, onProgress: (share: number) => void): Promise<void> => {
    const given = OPTIONS.map(([name]) => [name, field(name)]).filter(([, value]) => value !== '')
    const options = { ...(Object.fromEntries(given) as Record<string, string>), table }
    try {
      const { rows } = await loadCsv(gateway, { database, file: file!, options }, onProgress)
      toast(`Inserted ${plural(rows, 'row')} into ${table}`)
      onLoaded(table)
    } catch (error) {
      if (!(error instanceof GatewayError) || error.code !== 'INVALID_ARGUMENT') throw error
      setShowsOptions(true)
      throw new Error(withLabels(error.message), { cause: error })
    }
  }
  return (
    <Dialog title="Import a CSV file" action="Import" onSubmit={submit}>
      <Field label="File">
        <input type="file" required onChange={(event) => setFile(event.currentTarget.files?.[0])} />
      </Field>
      <Field
        label="Table"
        help={
          exists
            ? 'The rows will be appended. Columns are matched by name.'
            : 'The table will be created. To append rows, choose an existing table.'
        }
      >
        <input
          required
          autocomplete="off"
          list="csv-tables"
          value={table}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </Field>
      <datalist id="csv-tables">
        {tables.map((name) => (
          <option value={name} />
        ))}
      </datalist>
      <details open={showsOptions} onToggle={(event) => setShowsOptions(event.currentTarget.open)}>
        <summary>Options</summary>
        <div class="field-grid">
          {OPTIONS.map(([name, label, choices]) => (
            <Field label={label}>
              {choices ? (
                <select name={name}>
                  <option value="">Automatic</option>
                  {Object.entries(choices).map(([value, text]) => (
                    <option value={value}>{text}</option>
                  ))}
                </select>
              ) : (
                <input name={name} autocomplete="off" spellcheck={false} />
              )}
            </Field>
          ))}
        </div>
      </details>
    </Dialog>
  )
}

/** The gateway's errors name the flags of the command, which are fields here. */
function withLabels(message: string): string {
  return message.replaceAll(
    /(?:(pass) )?--([a-z-]+)(?: ([a-z]+))?/g,
    (all, pass, flag: string, word) => {
      const name = flag.replace(/-(\w)/, (_, letter: string) => letter.toUpperCase())
      const [, label, choices] =
        OPTIONS.find(([known]) => known === name || known === `${name}s`) ?? []
      if (!label) return all
      const value = choices?.[word as string]
      const rest = value ? ` to “${value}”` : word ? ` ${word}` : ''
      return `${pass ? 'set ' : ''}“${label}”${rest}`
    },
  )
}
