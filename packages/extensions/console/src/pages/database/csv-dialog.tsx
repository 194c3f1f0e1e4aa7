import { useState } from 'preact/hooks'
import { type CsvOptions, loadCsv } from '../../api/file-transfer.ts'
import type { Gateway } from '../../api/gateway.ts'
import { Button, Field } from '../../ui/controls.tsx'
import { Dialog, toast } from '../../ui/dialogs.tsx'
import { plural } from '../../ui/format.ts'
import { Loaded } from '../../ui/states.tsx'
import { useResource } from '../../ui/use-resource.ts'
import { CsvPreview } from './csv-preview.tsx'

interface CsvDialogProps {
  readonly gateway: Gateway
  readonly database: string
  readonly tables: readonly string[]
  readonly onLoaded: (table: string) => void
}

/** Each preview uploads the file, so it waits for a pause in typing. */
const PREVIEW_DELAY_MS = 250

const ENCODINGS = {
  'windows-1252': 'Western (ANSI)',
  'windows-1250': 'Central European',
  'iso-8859-2': 'Central European (ISO)',
  'windows-1251': 'Cyrillic',
  'windows-1253': 'Greek',
  'windows-1254': 'Turkish',
  'windows-1255': 'Hebrew',
  'windows-1256': 'Arabic',
  'windows-1257': 'Baltic',
  'windows-1258': 'Vietnamese',
  'windows-874': 'Thai',
  macintosh: 'Mac Roman',
  shift_jis: 'Japanese',
  'euc-kr': 'Korean',
  gb18030: 'Simplified Chinese',
  big5: 'Traditional Chinese',
  'utf-16le': 'UTF-16LE',
  'utf-16be': 'UTF-16BE',
}

/** The query parameter, its label, and its choices, if it has any. */
const OPTIONS: readonly (readonly [string, string, Readonly<Record<string, string>>?])[] = [
  ['encoding', 'Encoding', ENCODINGS],
  ['separator', 'Separator'],
  ['quotes', 'Quotes', { double: 'Double', none: 'None' }],
  ['decimal', 'Decimal', { point: 'Point: 1,234.5', comma: 'Comma: 1.234,5' }],
  ['dateOrder', 'Date order', { dmy: 'Day first', mdy: 'Month first', ymd: 'Year first' }],
  ['headerLine', 'Header line'],
  ['columns', 'Columns'],
  ['skipLines', 'Skip lines'],
  ['null', 'Null'],
  ['apostrophes', 'Apostrophes', { remove: 'Remove', keep: 'Keep' }],
  ['shortRows', 'Short rows', { true: 'Accept' }],
  ['exact', 'Exact', { true: 'Yes', false: 'No' }],
]

export function CsvDialog({ gateway, database, tables, onLoaded }: CsvDialogProps) {
  const [file, setFile] = useState<File>()
  const [typed, setTyped] = useState<string>()
  const [options, setOptions] = useState<CsvOptions>({})
  const name = typed ?? file?.name.replace(/\.\w+$/, '') ?? ''
  const table = name.trim()
  const preview = useResource(
    async (signal) => {
      await new Promise((resolve) => setTimeout(resolve, PREVIEW_DELAY_MS))
      if (!file || !table || signal.aborted) return undefined
      const upload = { database, file, options: { ...options, table } }
      return loadCsv(gateway, upload, () => undefined, signal)
    },
    [file, table, options],
  )
  const submit = async (_: unknown, onProgress: (share: number) => void): Promise<void> => {
    // The table may have been created since the preview, even by an earlier click.
    const all = { ...options, table, mustCreate: preview.data!.created }
    const { rows } = await loadCsv(gateway, { database, file: file!, options: all }, onProgress)
    toast(`Inserted ${plural(rows, 'row')} into ${table}`)
    onLoaded(table)
  }
  const isReady = preview.data?.questions?.length === 0
  return (
    <Dialog title="Import a CSV file" action="Import" wide isWaiting={!isReady} onSubmit={submit}>
      <Field label="File">
        <input
          type="file"
          required
          onChange={(event) => {
            setFile(event.currentTarget.files?.[0])
            setOptions({})
          }}
        />
      </Field>
      <Field label="Table" help="Name a new table, or an existing one to append to.">
        <input
          required
          autocomplete="off"
          list="csv-tables"
          value={name}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </Field>
      <datalist id="csv-tables">
        {tables.map((known) => (
          <option value={known} />
        ))}
      </datalist>
      {file && table && (
        <Loaded from={preview}>
          {(result) => <CsvPreview result={result!} options={options} onChange={setOptions} />}
        </Loaded>
      )}
      <details>
        <summary>Options</summary>
        <div class="field-grid">
          {OPTIONS.map(([option, label, choices]) => {
            const given = options[option] ?? ''
            const isList = option === 'null' && Array.isArray(given)
            const value = isList ? JSON.stringify(given) : [given as string].join()
            const set = ({ currentTarget }: { currentTarget: { value: string } }): void =>
              setOptions({ ...options, [option]: currentTarget.value || undefined })
            return (
              <Field label={label}>
                {choices ? (
                  <select value={value} onChange={set}>
                    <option value="">Automatic</option>
                    {Object.entries(choices).map(([choice, text]) => (
                      <option value={choice}>{text}</option>
                    ))}
                  </select>
                ) : (
                  <input value={value} onInput={set} autocomplete="off" spellcheck={false} />
                )}
              </Field>
            )
          })}
        </div>
      </details>
      {Object.keys(options).length > 0 && (
        <div>
          <Button onClick={() => setOptions({})}>Reset answers and options</Button>
        </div>
      )}
    </Dialog>
  )
}
