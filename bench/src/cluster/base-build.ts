import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type * as Product from 'quorumlite'
import { UsageError } from '../arguments.ts'

/** The package `quorumlite` of a checkout. */
export function importProduct(checkout: string): Promise<typeof Product> {
  return importEntry(checkout, 'quorumlite')
}

/** An entry point of that package, such as `quorumlite/load`. */
export async function importEntry<T>(checkout: string, specifier: string): Promise<T> {
  const file = createRequire(builtFile(checkout, 'packages/quorumlite/dist/index.js')).resolve(
    specifier,
  )
  return (await import(pathToFileURL(file).href)) as T
}

/** The file that starts the nodes of a checkout. */
export function commandLineOf(checkout: string): string {
  // In release 0.6, the CLI is part of `quorumlite`.
  const hasWorkspace = existsSync(resolve(checkout, 'packages/cli/package.json'))
  const directory = hasWorkspace ? 'packages/cli/dist' : 'packages/quorumlite/dist/cli'
  return builtFile(checkout, `${directory}/main.js`)
}

function builtFile(checkout: string, file: string): string {
  const path = resolve(checkout, file)
  if (existsSync(path)) return path
  throw new UsageError(`${checkout} is not a built checkout: run 'npm ci && npm run build' there`)
}
