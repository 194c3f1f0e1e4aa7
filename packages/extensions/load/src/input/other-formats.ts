import { QuorumliteError } from '@quorumlite/wire'

const FROM_POSTGRES =
  'Restore it into PostgreSQL, or use the original server, and run: quorumlite load postgres://USER@HOST/DATABASE --db NAME'

/** How a file begins, what it is, and what to do with it. */
const FORMATS: readonly (readonly [RegExp, string, string])[] = [
  [
    /^PGDMP|^toc\.dat\0|^--\s+-- PostgreSQL database (cluster )?dump/,
    'was written by pg_dump, and only PostgreSQL can read it',
    FROM_POSTGRES,
  ],
  [
    /^(\/\*M?![^\n]*\n)?-- (MySQL|MariaDB) dump/,
    'was written by mysqldump, and only MySQL can read it',
    'Export each table as CSV, and load it with --table.',
  ],
  [
    /^SQLite format 3\0/,
    'is an SQLite file',
    "Use 'quorumlite load FILE --db NAME' without --table.",
  ],
  [
    // oxlint-disable-next-line no-control-regex
    /^PK\x03\x04/,
    'is a ZIP archive or a spreadsheet',
    'Extract the archive, or save the spreadsheet as CSV.',
  ],
  [
    /^(\(\ufffd\/\ufffd|\ufffd7zXZ|BZh\d1AY)/,
    'is compressed with zstd, xz or bzip2',
    "Decompress it into a pipe to 'quorumlite load -'.",
  ],
  [
    /^[^\r\n]{0,16}\0/,
    'is not a text file, or is UTF-16 without a byte order mark',
    'For UTF-16, pass --encoding utf-16le or --encoding utf-16be. An encrypted database must be decrypted first.',
  ],
]

/**
 * Explains a file that would otherwise fail with a syntax or encoding error.
 *
 * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE
 */
export function refuseOtherFormats(beginning: string, name: string): void {
  const [, what, hint] = FORMATS.find(([signature]) => signature.test(beginning)) ?? []
  if (hint) throw new QuorumliteError('UNSUPPORTED_DATABASE_FILE', `${name} ${what}`, { hint })
}
