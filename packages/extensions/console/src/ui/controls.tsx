import type { IconNode } from 'lucide'
import { type ComponentChildren, createElement } from 'preact'
import { useId } from 'preact/hooks'

export type Tone = 'neutral' | 'accent' | 'good' | 'warning' | 'danger'

export interface Children {
  readonly children?: ComponentChildren
}

export function Icon({ of, size = 16 }: { of: IconNode; size?: number }) {
  return (
    <svg class="icon" width={size} height={size} viewBox="0 0 24 24" aria-hidden="true">
      {of.map(([tag, attributes]) => createElement(tag, attributes as object))}
    </svg>
  )
}

interface ButtonProps extends Children {
  readonly icon?: IconNode
  /**
   * The accessible name and tooltip, for a button that has only an icon or whose text does not say
   * enough.
   */
  readonly label?: string
  readonly look?: 'primary' | 'danger' | 'quiet'
  readonly type?: 'submit'
  readonly disabled?: boolean
  /** Whether each click of a double click counts. */
  readonly repeats?: boolean
  readonly onClick?: () => unknown
}

export function Button(props: ButtonProps) {
  const { icon, label, look, type, disabled, repeats, onClick, children } = props
  return (
    <button
      type={type ?? 'button'}
      class={`button ${look ?? ''} ${children ? '' : 'square'}`}
      aria-label={label}
      title={label}
      disabled={disabled}
      data-repeats={repeats}
      onClick={() => onClick?.()}
    >
      {icon && <Icon of={icon} />}
      {children}
    </button>
  )
}

export function Badge({ tone = 'neutral', dot, children }: Children & { tone?: Tone; dot?: true }) {
  return <span class={`badge ${tone} ${dot ? 'dotted' : ''}`}>{children}</span>
}

export function Field({ label, help, children }: Children & { label: string; help?: string }) {
  return (
    <div class="field">
      <label>
        <span class="field-label">{label}</span>
        {children}
      </label>
      {help && <p class="field-help">{help}</p>}
    </div>
  )
}

/** An input for the name of a database or principal. */
export function NameInput({ name, value = '' }: { name: string; value?: string }) {
  return (
    <input
      name={name}
      defaultValue={value}
      required
      maxLength={64}
      pattern="\w[\w.\-]*"
      title="Use letters, digits, dots, dashes and underscores. The name cannot start with a dot or dash."
      autocomplete="off"
      spellcheck={false}
    />
  )
}

interface ChoiceProps<T> {
  readonly label: string
  readonly value: T
  readonly options: readonly (readonly [value: T, text: ComponentChildren])[]
  readonly onChange: (value: T) => void
}

/**
 * Lets the user choose one of a few options, shown side by side. They are radio buttons, so the
 * arrow keys move between them.
 */
export function Choice<T>({ label, value, options, onChange }: ChoiceProps<T>) {
  const name = useId()
  return (
    <div class="choice" role="radiogroup" aria-label={label}>
      {options.map(([option, text]) => (
        <label>
          <input
            type="radio"
            name={name}
            checked={option === value}
            onChange={() => onChange(option)}
          />
          {text}
        </label>
      ))}
    </div>
  )
}

interface SwitchProps extends Children {
  readonly isOn: boolean
  readonly title: string
  readonly onChange: (isOn: boolean) => void
}

export function Switch({ isOn, title, onChange, children }: SwitchProps) {
  return (
    <button
      type="button"
      class="button switch"
      role="switch"
      aria-checked={isOn}
      title={title}
      onClick={() => onChange(!isOn)}
    >
      {children}
    </button>
  )
}

export function PageHeader({
  title,
  about,
  children,
}: Children & { title: string; about?: string }) {
  return (
    <header class="page-header">
      <div>
        <h1>{title}</h1>
        {about && <p>{about}</p>}
      </div>
      <div class="actions">{children}</div>
    </header>
  )
}

interface CardProps extends Children {
  readonly title: string
  readonly aside?: ComponentChildren
}

export function Card({ title, aside, children }: CardProps) {
  return (
    <section class="card">
      <header class="card-header">
        <h2>{title}</h2>
        {aside}
      </header>
      {children}
    </section>
  )
}

/**
 * A table with headings. A heading that begins with `#` marks a column of numbers, and an empty
 * heading marks the column with the buttons of each row.
 */
export function ListTable(props: Children & { label: string; headings: readonly string[] }) {
  return (
    <div class="list" tabIndex={0} role="group" aria-label={props.label}>
      <table>
        <thead>
          <tr>
            {props.headings.map((heading) => (
              <th scope="col" class={heading.startsWith('#') ? 'number' : ''}>
                {heading.replace('#', '') || <span class="unseen">Actions</span>}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{props.children}</tbody>
      </table>
    </div>
  )
}

export function CodeBlock({ label, children }: Children & { label: string }) {
  return (
    <pre class="code-block" tabIndex={0} role="group" aria-label={label}>
      {children}
    </pre>
  )
}
