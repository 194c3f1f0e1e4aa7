// The options of the calls that only a fleet has, or that have more options in a fleet.

import type { CopyDatabaseOptions, CreateDatabaseOptions } from '@quorumlite/client'
import {
  CallRules,
  CREATE_RULES,
  IGNORED_BY_CHANGES,
  IGNORED_BY_CREATION,
  never,
  OPERATION_RULES,
} from '@quorumlite/client/internal'
import { ADDRESS_RULE } from '@quorumlite/transport'
import { rule } from '@quorumlite/wire'
import type { DrainOptions, MoveOptions, PlacementOptions, ReplaceOptions } from './fleet-types.ts'

const PLACED_RULES = { ...CREATE_RULES, cluster: rule.text, replaceMissing: rule.boolean }
const WAITING_RULES = { ...OPERATION_RULES, wait: rule.boolean, onProgress: rule.callback }

export const CREATE_DATABASE: CallRules<CreateDatabaseOptions & PlacementOptions> = new CallRules(
  PLACED_RULES,
  IGNORED_BY_CREATION,
)

export const COPY_DATABASE: CallRules<CopyDatabaseOptions & PlacementOptions> = new CallRules(
  PLACED_RULES,
  { ...IGNORED_BY_CREATION, position: never },
)

export const MOVE: CallRules<MoveOptions> = new CallRules(
  { ...WAITING_RULES, pin: rule.boolean, force: rule.boolean },
  IGNORED_BY_CHANGES,
)

export const DRAIN: CallRules<DrainOptions> = new CallRules(WAITING_RULES, IGNORED_BY_CHANGES)

export const REPLACE: CallRules<ReplaceOptions> = new CallRules(
  { ...OPERATION_RULES, addresses: rule.array(ADDRESS_RULE) },
  IGNORED_BY_CHANGES,
)
