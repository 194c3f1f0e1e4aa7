// Finds the packages of a checkout, which lie in `packages` and in its folders `core` and
// `extensions`. It needs no installed dependencies.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Returns the manifest of each package, and its folder as a path from `root`. */
export function listPackages(root = join(import.meta.dirname, '..'), folder = 'packages') {
  const manifest = join(root, folder, 'package.json')
  if (existsSync(manifest))
    return [{ folder, manifest: JSON.parse(readFileSync(manifest, 'utf8')) }]
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .flatMap(({ name }) => listPackages(root, `${folder}/${name}`))
}
