import { Download } from 'lucide'
import { useState } from 'preact/hooks'
import { describeBytes } from '@quorumlite/wire/browser'
import { saveFile } from '../api/file-transfer.ts'
import {
  conversionOf,
  parseAs,
  parseBlobLiteral,
  toText,
  typeOf,
  type Value,
  type ValueType,
} from '../values.ts'
import { Button, Choice, Field } from '../ui/controls.tsx'
import { Dialog } from '../ui/dialogs.tsx'
import { Notice } from '../ui/states.tsx'
import { EditedText } from './edited-text.ts'

const TYPES: readonly ValueType[] = ['null', 'integer', 'real', 'text', 'blob']

const FORMS: Record<ValueType, string> = {
  null: 'No value.',
  integer: 'Enter a whole number that fits in 64 bits.',
  real: 'Enter a finite number, such as 1.5 or 2e10.',
  text: 'Enter any text.',
  blob: 'Enter two hex digits per byte.',
}

/** A larger blob is shown only in part, because more hex digits make a text area slow. */
const SHOWN_BLOB_BYTES_MAX = 64 * 1024

interface ValueDialogProps {
  readonly column: string
  readonly value: Value
  /** The type that decides the column's affinity. */
  readonly declaredType?: string
  /** Set if `value` was typed, and the user has yet to choose its type. */
  readonly question?: string
  /** The text of the button that submits. */
  readonly action?: string
  /** Whether `value` has the bytes of a text that is not valid UTF-8. */
  readonly isInvalidText?: boolean
  /** Receives the edited value. Without this callback, the dialog is read-only. */
  readonly onChange?: ((value: Value) => void) | undefined
}

/** A dialog that shows a whole value with its type, and optionally lets the user edit both. */
export function ValueDialog(props: ValueDialogProps) {
  const { column, value: initial, declaredType = '', question, action = 'Stage', onChange } = props
  const [type, setType] = useState(question ? undefined : typeOf(initial))
  const [loaded, setLoaded] = useState(initial)
  const [typed, setTyped] = useState<EditedText>()
  const isUntouched = typed === undefined && type === typeOf(loaded)
  const isLarge = loaded instanceof Uint8Array && loaded.length > SHOWN_BLOB_BYTES_MAX
  const text = typed ?? EditedText.of(toText(isLarge ? loaded.subarray(0, 1024) : loaded))
  const parse = (): Value | undefined => {
    if (!type || (isLarge && type !== 'null')) return undefined
    return (type === 'blob' ? parseBlobLiteral(text.value) : undefined) ?? parseAs(type, text.value)
  }
  const value = isUntouched ? loaded : parse()
  const submit = (): void => {
    if (!type) throw new Error('Choose a type.')
    if (value === undefined) throw new Error(`Invalid ${type} value. ${FORMS[type]}`)
    const conversion = conversionOf(declaredType, value)
    if (conversion) throw new Error(`${conversion} Choose another type.`)
    onChange!(value)
  }
  const loadFile = async (file: File | undefined): Promise<void> => {
    if (!file) return
    setLoaded(new Uint8Array(await file.arrayBuffer()))
    setTyped(undefined)
  }
  return (
    <Dialog title={column} action={onChange && action} wide onSubmit={submit}>
      {question && <Notice tone="warning">{question}</Notice>}
      {props.isInvalidText && (
        <Notice tone="warning">
          This text is not valid UTF-8, so its bytes are shown. If you change them, the value is
          stored with the type that you choose.
        </Notice>
      )}
      {onChange && (
        <Choice<ValueType | undefined>
          label="Type"
          value={type}
          options={TYPES.map((it) => [it, it])}
          onChange={setType}
        />
      )}
      <Field
        label={onChange ? 'Value' : `Value (${type})`}
        help={
          isLarge
            ? `Showing the first 1 KiB of ${describeBytes(loaded.length)}.`
            : onChange && type
              ? FORMS[type]
              : ''
        }
      >
        <textarea
          class="mono"
          rows={question ? 2 : 10}
          autofocus
          spellcheck={false}
          readOnly={!onChange || isLarge}
          disabled={type === 'null'}
          value={type === 'null' ? 'NULL' : text.shown}
          onInput={({ currentTarget }) => setTyped(text.changedTo(currentTarget.value))}
        />
      </Field>
      {type === 'blob' && (
        <div class="actions">
          {value instanceof Uint8Array && (
            <Button
              icon={Download}
              onClick={() => saveFile(`${column}.bin`, new Blob([value.slice()]))}
            >
              Save to file
            </Button>
          )}
          {onChange && (
            <input
              type="file"
              aria-label="Load from file"
              onChange={({ currentTarget }) => loadFile(currentTarget.files?.[0])}
            />
          )}
        </div>
      )}
    </Dialog>
  )
}
