// The result of a dry run: the open questions, and the columns with their types and first values.

import type { CsvOptions, CsvResult } from '../../api/file-transfer.ts'
import { Button } from '../../ui/controls.tsx'
import { plural } from '../../ui/format.ts'
import { Notice } from '../../ui/states.tsx'

interface CsvPreviewProps {
  readonly result: CsvResult
  readonly options: CsvOptions
  readonly onChange: (options: CsvOptions) => void
}

const TYPES = [
  'text',
  'integer',
  'real',
  'decimal',
  'decimal(15,2)',
  'boolean',
  'date',
  'datetime',
  'timestamp',
  'timestamptz',
  'time',
]

export function CsvPreview({ result, options, onChange }: CsvPreviewProps) {
  const { created, rows, columns, skippedLines, emptyRows, questions = [] } = result
  const [text, skipped] = ['text', 'skipColumns'].map((it) => (options[it] ?? []) as string[])
  const types = new Map(Object.entries((options['types'] ?? {}) as Record<string, string>))
  const choiceOf = (name: string): string =>
    skipped!.includes(name) ? 'skip' : text!.includes(name) ? 'text' : (types.get(name) ?? '')
  const choose = (name: string, choice: string): void => {
    const others = (names: string[]): string[] => names.filter((it) => it !== name)
    if (choice === '' || choice === 'skip') types.delete(name)
    else types.set(name, choice)
    const skipColumns = [...others(skipped!), ...(choice === 'skip' ? [name] : [])]
    onChange({ ...options, text: others(text!), skipColumns, types: Object.fromEntries(types) })
  }
  const omitted = [
    skippedLines > 0 && `${plural(skippedLines, 'line')} above the header`,
    emptyRows > 0 && plural(emptyRows, 'empty row'),
  ].filter(Boolean)
  const listed = [...columns, ...skipped!.map((name) => ({ name, type: '', samples: [] }))]
  return (
    <>
      {questions.map(({ line, problem, answers }) => (
        <Notice tone={answers.length > 0 ? 'warning' : 'danger'}>
          Line {line}: {problem}.
          <div class="answers" role="group" aria-label={`Answers for line ${line}`}>
            {answers.map((answer) => (
              <Button onClick={() => onChange(withAnswer(options, answer.options))}>
                {answer.effect.replace(/^./, (letter) => letter.toUpperCase())}
              </Button>
            ))}
          </div>
        </Notice>
      ))}
      {columns.length > 0 && (
        <>
          <p>
            {created
              ? `The table will be created, with ${plural(rows, 'row')}.`
              : `The table exists, and ${plural(rows, 'row')} will be appended.`}
            {omitted.length > 0 && ` Skipped: ${omitted.join(' and ')}.`}
            {questions.length > 0 && ' This preview assumes the first answer to each question.'}
          </p>
          <div class="list review" tabIndex={0} role="group" aria-label="Preview">
            <table>
              <thead>
                <tr>
                  <th scope="col">Column</th>
                  <th scope="col">Type</th>
                  <th scope="col">Stored values</th>
                </tr>
              </thead>
              <tbody>
                {listed.map(({ name, type, samples = [] }) => (
                  <tr key={name}>
                    <th scope="row">{name}</th>
                    <td>
                      <select
                        aria-label={`Type of ${name}`}
                        value={choiceOf(name)}
                        onChange={(event) => choose(name, event.currentTarget.value)}
                      >
                        <option value="">
                          {choiceOf(name) === '' ? type || 'No type' : 'Automatic'}
                        </option>
                        {TYPES.filter((it) => created || it === choiceOf(name)).map((it) => (
                          <option value={it}>{it}</option>
                        ))}
                        <option value="skip">Do not import</option>
                      </select>
                    </td>
                    <td>
                      <code>{samples.map(({ stored }) => stored).join(', ')}</code>
                    </td>
                  </tr>
                ))}
              </tbody>
            </table>
          </div>
        </>
      )}
    </>
  )
}

/** Lists and types add to those that are set. */
function withAnswer(options: CsvOptions, answer: CsvOptions): CsvOptions {
  const merged = Object.entries(answer).map(([name, value]) => {
    const given = options[name]
    if (name === 'types') return [name, { ...(given as object), ...(value as object) }]
    if (!Array.isArray(value) || given === undefined) return [name, value]
    const isTyped = typeof given === 'string' && name !== 'null'
    return [name, [isTyped ? given.split(',') : given, value].flat()]
  })
  return { ...options, ...(Object.fromEntries(merged) as CsvOptions) }
}
