/** What `--systems` accepts. `base` is the build in `--base`, and an idle system gets no small writes. */
export const SYSTEM_NAMES = [
  'quorumlite',
  'quorumlite-idle',
  'base',
  'base-idle',
  'PostgreSQL',
  'PostgreSQL-idle',
] as const

export type SystemName = (typeof SYSTEM_NAMES)[number]
