// Decides which states are older than `keepMs`. No single reading of a clock decides that: neither the
// present one, nor one in the name of an object.

import type { CatalogListing } from './objects/object-layout.ts'

export interface Period {
  readonly nowMs: number
  readonly keepMs: number
  /**
   * An interval without a catalog or an idle mark that is longer than this, and than `keepMs`, may
   * be the jump of a wrong clock. It counts only as a small part of `keepMs`.
   */
  readonly jumpMsMin: number
  /** How far beyond the confirmed time `nowMs` is trusted. */
  readonly leadMsMax: number
}

export interface Age {
  /** How many catalogs, counted from the oldest, are at least `keepMs` old. */
  readonly expiredCatalogs: number
  /**
   * The last time that the archive had recorded a while before `nowMs`. A clock that has only just
   * jumped ahead has written no such record.
   */
  readonly confirmedMs: number
}

interface Reading {
  readonly timeMs: number
  readonly isCatalog: boolean
}

/** A timestamp is confirmed once this fraction of `keepMs` has elapsed: 30 hours for 30 days. */
const CONFIRMATION_RATIO = 1 / 24
const CONFIRMATION_MS_MIN = 5_000

/**
 * The period for a manual prune or backup. Backups may be months apart, and a short `keepMs` must
 * take effect immediately.
 */
export function manualPeriod(nowMs: number, keepMs: number): Period {
  return { nowMs, keepMs, jumpMsMin: 365 * 86_400_000, leadMsMax: 3_600_000 }
}

/** `line` has the listings of histories that follow each other, the oldest first. */
export function measureAge(line: readonly CatalogListing[], period: Period): Age {
  const { nowMs, keepMs, jumpMsMin, leadMsMax } = period
  const readings = line.flatMap(readingsOf)
  const confirmationMs = Math.max(keepMs * CONFIRMATION_RATIO, CONFIRMATION_MS_MIN)
  const confirmed = readings.findLast(({ timeMs }) => timeMs <= nowMs - confirmationMs)
  const confirmedMs = (confirmed ?? readings[0])?.timeMs ?? 0
  const endMs = Math.min(nowMs, confirmedMs + leadMsMax)
  const past = readings.slice(0, readings.findLastIndex(({ timeMs }) => timeMs <= endMs) + 1)
  let [ageMs, laterMs, expiredCatalogs] = [0, endMs, 0]
  for (const { timeMs, isCatalog } of past.toReversed()) {
    const stepMs = laterMs - timeMs
    const isJump = Math.abs(stepMs) > Math.max(keepMs, jumpMsMin)
    ageMs += isJump ? Math.sign(stepMs) * keepMs * CONFIRMATION_RATIO : stepMs
    laterMs = timeMs
    // A catalog that seems older than an earlier one was written by a clock that was behind.
    if (isCatalog) expiredCatalogs = ageMs >= keepMs ? expiredCatalogs + 1 : 0
  }
  return { expiredCatalogs, confirmedMs }
}

/** An idle cluster gets no new catalogs, so only its idle marks show that time has really passed. */
function readingsOf({ catalogs, idleMarks }: CatalogListing): Reading[] {
  return [
    ...catalogs.map((name) => ({ ...name, isCatalog: true })),
    ...idleMarks.map((mark) => ({ ...mark, isCatalog: false })),
  ].toSorted((a, b) => a.index - b.index)
}
