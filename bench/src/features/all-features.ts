import { EXTENSION_FEATURES } from './extension-features.ts'
import type { Feature } from './feature.ts'
import { FILE_FEATURES } from './file-features.ts'
import { SQL_FEATURES } from './sql-features.ts'
import { STATISTICS_FEATURES } from './statistics-features.ts'
import { TENANT_FEATURES } from './tenant-features.ts'

export const FEATURES: readonly Feature[] = [
  ...SQL_FEATURES,
  ...FILE_FEATURES,
  ...EXTENSION_FEATURES,
  ...TENANT_FEATURES,
  ...STATISTICS_FEATURES,
]
