// An applied migration cannot be edited, yet it must still run on new databases. So the caller can
// override each refusal for one migration: docs/reference/migrations.md#overriding-a-refusal

import {
  NODE_OVERRIDES,
  type OptionRule,
  overrideAdvice,
  QuorumliteError,
  rule,
} from '@quorumlite/wire'

const OWN_OVERRIDES = [
  'allow-drop',
  'foreign-keys-off',
  'foreign-keys-on',
  'ignore-directives',
  'run-all',
  'skip-ambiguous',
] as const

export const OVERRIDES: readonly Override[] = [...OWN_OVERRIDES, ...NODE_OVERRIDES].toSorted()

export type Override = (typeof OWN_OVERRIDES | typeof NODE_OVERRIDES)[number]

/** Maps the name of a migration to the overrides that apply to it. */
export type MigrationOverrides = Readonly<Record<string, readonly Override[]>>

export const OVERRIDES_RULE: OptionRule = rule.where(
  `an object that maps migration names to arrays of ${OVERRIDES.join(', ')}`,
  (value) =>
    rule.anyObject.accepts(value) &&
    Object.values(value as object).every((list) => Array.isArray(list) && list.every(isOverride)),
)

export function isOverride(value: unknown): value is Override {
  return OVERRIDES.includes(value as Override)
}

/**
 * Returns the value of `foreign_keys` with which the overrides of a migration let it begin.
 *
 * @throws QuorumliteError INVALID_MIGRATIONS if they contradict each other
 */
export function initialForeignKeys(name: string, list: readonly Override[]): boolean | undefined {
  const [isOn, isOff] = [list.includes('foreign-keys-on'), list.includes('foreign-keys-off')]
  if (!isOn || !isOff) return isOn || isOff ? isOn : undefined
  const message = `migration ${name} has both the overrides foreign-keys-on and foreign-keys-off`
  throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint: 'Remove one of them.' })
}

/** The end of a hint: the option and the flag that apply an override to a migration. */
export function passOverride({ name }: { readonly name: string }, override: Override): string {
  const value = `${name}=${override}`
  const argument = /^[\w./=-]+$/.test(value) ? value : `'${value.replaceAll("'", "'\\''")}'`
  return `set \`overrides: { ${JSON.stringify(name)}: ["${override}"] }\` (--override ${argument})`
}

/** Makes the hint of a node's refusal show the override for a migration, instead of the pragma. */
export function adviseFor(migration: { readonly name: string }, hint: string): string {
  return NODE_OVERRIDES.reduce(
    (text, override) =>
      text.replace(overrideAdvice(override), () => passOverride(migration, override)),
    hint,
  )
}
