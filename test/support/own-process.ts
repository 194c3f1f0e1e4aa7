// Decides which of the slow test files get a process of their own. Starting a process, importing
// the packages and compiling SQLite take longer than most tests in virtual time, so the other
// files run one after the other in shared processes.

import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path/posix'

/** Real processes, threads and sockets can outlive a file, and then disturb the next one. */
const USES_THE_SYSTEM =
  /from 'node:(child_process|worker_threads|net|https?)'|import \{[^}]*\b(open|openNode|serveGateway|createTestDatabase|createTestCluster)\b[^}]*\} from '@?quorumlite/

/** These calls measure or change the whole process. */
const USES_THE_PROCESS =
  /process\.memoryUsage|'node:v8'|WeakRef|inject-traps|@opentelemetry|\bprocess\.(on|once|env\[.*\] =)|vi\.(mock|stub|useFakeTimers)/

const read = (path: string): string =>
  readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')

/**
 * Whether a test file, or a file of `test/` that it imports, matches one of the patterns above.
 *
 * @param file a path from the root of the repository
 */
export function needsOwnProcess(file: string): boolean {
  const files = new Set([file])
  for (const each of files) {
    const text = read(each)
    if (USES_THE_SYSTEM.test(text) || USES_THE_PROCESS.test(text)) return true
    for (const [, relative = ''] of text.matchAll(/ from '(\.[^']+\.ts)'$/gm)) {
      const imported = join(dirname(each), relative)
      if (imported.startsWith('test/')) files.add(imported)
    }
    for (const [, name] of text.matchAll(/ from '@quorumlite\/harness\/([^']+)'$/gm))
      files.add(`test/harness/src/${name}.ts`)
  }
  return false
}
