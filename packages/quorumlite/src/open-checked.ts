import { CLIENT_RULES } from '@quorumlite/client/internal'
import { type LocalDatabasesOptions, NODE_RULES } from '@quorumlite/node'
import { checkOptions, DATABASE_NAME_RULE, type OptionRules, rule } from '@quorumlite/wire'
import { openEmbedded, withPageCache } from './open-embedded.ts'
import type { OpenOptions, Quorumlite } from './open-types.ts'

export const OPEN_RULES: OptionRules<OpenOptions> = {
  ...NODE_RULES,
  database: DATABASE_NAME_RULE,
  guest: rule.boolean,
  client: rule.object(CLIENT_RULES),
  local: rule.object<LocalDatabasesOptions>({
    timeLimitMs: rule.number(1),
    maxStalenessMs: rule.number(100),
  }),
  // The fields of `http` are validated later, by the rules in @quorumlite/http.
  http: { ...rule.anyObject, isRequired: false },
  archive: { ...rule.anyObject, isRequired: false, isSecret: true },
  fleet: { ...rule.anyObject, isRequired: false },
}

/** Validates the options, whose paths must be absolute, and implements `open`. */
export async function openChecked(options: OpenOptions): Promise<Quorumlite> {
  checkOptions(options, rule.object(OPEN_RULES))
  if (!options.fleet) return openEmbedded(options)
  return (await import('./fleet/index.ts')).openInFleet(options, { openEmbedded, withPageCache })
}
