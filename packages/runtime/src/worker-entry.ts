import { existsSync, readFileSync, statSync } from 'node:fs'

/**
 * The two files from which a worker can start. Callers write both as `new URL('literal', import.meta.url)`, the form that
 * deployment tools follow when they collect the files of a service.
 */
export interface WorkerEntry {
  /** The compiler's output, which imports some hundred modules. */
  readonly compiled: URL
  /** The same code as a bundle, made by scripts/worker-bundles.mjs. It loads in a fifth of the time. */
  readonly bundled: URL
}

/** Returns the bundle, unless it is missing or the packages were compiled again since it was made. */
export function chooseWorkerEntry({ compiled, bundled }: WorkerEntry): URL {
  const file = existsSync(bundled) && isCurrent(bundled) ? bundled : compiled
  if (!process.execArgv.some((option) => option.startsWith('--input-type'))) return file
  // Workers inherit this option of `node --eval`, with which Node refuses a file as entry point.
  return new URL(`data:text/javascript,import ${encodeURIComponent(JSON.stringify(file))}`)
}

function isCurrent(bundle: URL): boolean {
  // The modification time of each file in the bundle. The list is not published: installed packages do not change.
  const list = new URL('inputs.json', bundle)
  if (!existsSync(list)) return true
  const inputs = JSON.parse(readFileSync(list, 'utf8')) as Record<string, number>
  return Object.entries(inputs).every(
    ([path, modifiedMs]) =>
      statSync(new URL(path, list), { throwIfNoEntry: false })?.mtimeMs === modifiedMs,
  )
}
