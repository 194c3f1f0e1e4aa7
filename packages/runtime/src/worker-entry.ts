/**
 * Returns the URL from which a worker starts. Callers write its bundle as
 * `new URL('literal', import.meta.url)`, the form that deployment tools follow when they collect
 * the files of a service.
 */
export function workerEntry(bundle: URL): URL {
  if (!process.execArgv.some((option) => option.startsWith('--input-type'))) return bundle
  // Workers inherit this option of `node --eval`, with which Node refuses a file as entry point.
  return new URL(`data:text/javascript,import ${encodeURIComponent(JSON.stringify(bundle))}`)
}
