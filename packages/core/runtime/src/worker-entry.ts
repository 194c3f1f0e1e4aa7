/**
 * Returns the URL from which to start a worker. Callers have to write the argument as
 * `new URL('literal', import.meta.url)`, because deployment tools follow that form when they
 * collect the files of a service.
 */
export function workerEntry(bundle: URL): URL {
  if (!process.execArgv.some((option) => option.startsWith('--input-type'))) return bundle
  // Workers inherit `--input-type` from `node --eval`, and with that option Node refuses a file as
  // entry point. A data URL that imports the file is accepted.
  return new URL(`data:text/javascript,import ${encodeURIComponent(JSON.stringify(bundle))}`)
}
