/** The options of `spawn` and `fork` with which all threads of a process require a file. */
export function preloading(file: string): { env: NodeJS.ProcessEnv } {
  const options = `--require ${JSON.stringify(file)}`
  const NODE_OPTIONS = `${process.env['NODE_OPTIONS'] ?? ''} ${options}`
  return { env: { ...process.env, NODE_OPTIONS, QUORUMLITE_THREAD_OPTIONS: options } }
}
