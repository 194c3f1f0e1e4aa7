import type { NodeProcessOptions } from '../../../packages/quorumlite/dist/cli/demo/node-process.js'

/** The options with which all threads of a node load a file. */
export function preloading(flag: '--require' | '--import', file: string): NodeProcessOptions {
  const wrapper = ['env', `QUORUMLITE_THREAD_OPTIONS=${flag} ${JSON.stringify(file)}`]
  return { wrapper, execArgv: [flag, file] }
}
