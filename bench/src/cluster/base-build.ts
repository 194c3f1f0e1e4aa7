import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { UsageError } from '../arguments.ts'

/** Imports a file of `bench/dist` from another checkout, whose nodes and client it uses. @throws UsageError */
export async function importFromBase(directory: string, file: string): Promise<unknown> {
  const built = (name: string): string => join(resolve(directory), 'bench', 'dist', name)
  if (!existsSync(built(file))) {
    throw new UsageError(
      `${directory} is not a built checkout: run 'npm ci && npm run build' there`,
    )
  }
  const load = (name: string): Promise<unknown> => import(pathToFileURL(built(name)).href)
  const leftovers = (await load('leftovers.js')) as { removeLeftoversAtExit: () => void }
  leftovers.removeLeftoversAtExit()
  return load(file)
}
