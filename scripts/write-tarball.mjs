// Packs the built workspaces as the tarball that users install.

import { execSync } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { joinManifests, stagePackage, writeManifest } from './stage-package.mjs'

const ROOT = join(import.meta.dirname, '..')

/** Writes `quorumlite-VERSION.tgz` to the directory `destination`, and returns its path. */
export function writeTarball(destination) {
  const staging = mkdtempSync(join(tmpdir(), 'quorumlite-package-'))
  try {
    stagePackage(staging)
    for (const file of ['README.md', 'LICENSE']) cpSync(join(ROOT, file), join(staging, file))
    const manifest = joinManifests()
    writeManifest(staging, manifest)

    execSync('npm pack --loglevel=error', { cwd: staging })
    const file = `${manifest.name}-${manifest.version}.tgz`
    cpSync(join(staging, file), join(destination, file))
    return join(destination, file)
  } finally {
    rmSync(staging, { recursive: true })
  }
}
