// Reads the triggers, rules and policies, with which a table does more than store rows.

import { columnNames, type Member } from './relations.ts'

export interface Trigger extends Member {
  /** Whether it fires in an ordinary session. */
  readonly isEnabled: boolean
  /** Whether it runs before each row is written, and can thus change or skip that row. */
  readonly isBeforeRow: boolean
  readonly onInsert: boolean
  readonly onUpdate: boolean
  readonly onDelete: boolean
  /** The columns of UPDATE OF. */
  readonly columns: readonly string[]
  readonly hasCondition: boolean
  readonly language: string
  /** The function's body, or the symbol of a function in C. */
  readonly body: string
  readonly setsTimeZone: boolean
  /** The trigger's argument, if it has exactly one. */
  readonly argument: string | null
}

/** A rule or a row-level security policy. */
export interface Restriction extends Member {
  readonly kind: 'rule' | 'policy'
  /** False if it is disabled, if a rule only notifies, or if a policy accepts all rows. */
  readonly hasEffect: boolean
}

/** A partition's copies of the triggers of its parent are left out. */
export const TRIGGERS: string = `
  SELECT tgrelid AS relation, tgname AS name, tgenabled IN ('O', 'A') AS "isEnabled",
    tgtype & 3 = 3 AS "isBeforeRow", tgtype & 4 > 0 AS "onInsert", tgtype & 16 > 0 AS "onUpdate",
    tgtype & 8 > 0 AS "onDelete", ${columnNames('tgrelid', 'tgattr::int2[]')} AS columns,
    tgqual IS NOT NULL AS "hasCondition", lanname AS language, prosrc AS body,
    EXISTS (SELECT FROM unnest(proconfig) setting WHERE setting ILIKE 'timezone=%') AS "setsTimeZone",
    CASE tgnargs WHEN 1 THEN
      convert_from(substring(tgargs FOR length(tgargs) - 1), getdatabaseencoding()) END AS argument
  FROM pg_trigger t JOIN pg_proc p ON p.oid = tgfoid JOIN pg_language l ON l.oid = prolang
  WHERE tgrelid = ANY ($1) AND NOT tgisinternal AND NOT EXISTS (
    SELECT FROM pg_depend JOIN pg_trigger parent ON parent.oid = refobjid
    WHERE classid = 'pg_trigger'::regclass AND objid = t.oid AND refclassid = classid
      AND parent.tgenabled = t.tgenabled)
  ORDER BY name`

export const RESTRICTIONS = `
  SELECT ev_class AS relation, rulename AS name, 'rule' AS kind, ev_enabled IN ('O', 'A')
      AND (is_instead OR ev_action::text ~ ':commandType [1-4] ') AS "hasEffect"
  FROM pg_rewrite WHERE ev_class = ANY ($1) AND rulename <> '_RETURN'
  UNION ALL SELECT polrelid, polname, 'policy', relrowsecurity
      AND (pg_get_expr(polqual, polrelid) <> 'true' OR pg_get_expr(polwithcheck, polrelid) <> 'true') IS TRUE
  FROM pg_policy JOIN pg_class c ON c.oid = polrelid WHERE polrelid = ANY ($1)
  ORDER BY name`
