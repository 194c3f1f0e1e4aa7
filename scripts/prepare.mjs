// The `prepare` script. To install a git URL, npm and pnpm clone it into a temporary directory, run
// `npm install` there, and pack that directory. This script turns such a clone into the package,
// and does nothing in a developer's checkout.
//
// The committed manifest cannot be the package's: with `exports`, programs in a checkout would
// import the root instead of the workspace. It has only what npm reads before this script runs:
// `name`, `version`, `bin` and `dependencies`.

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'

const ROOT = join(import.meta.dirname, '..')

if (isGitDependency(process.env)) await becomePackage()

function isGitDependency(env) {
  const isRunByNpm = basename(env.npm_execpath ?? '') === 'npm-cli.js'
  return isRunByNpm && (env['_PACOTE_NO_PREPARE_'] ?? env.PNPM_SCRIPT_SRC_DIR) !== undefined
}

async function becomePackage() {
  execFileSync(process.execPath, ['scripts/build.mjs'], { cwd: ROOT, stdio: 'inherit' })
  const { BUNDLED_LIBRARY, joinManifests, stagePackage, writeCommand, writeManifest } =
    await import('./stage-package.mjs')

  // pnpm 10 deletes the root's node_modules before it packs.
  stagePackage(ROOT, 'workspaces')
  const manifest = joinManifests()
  delete manifest.bundleDependencies
  delete manifest.dependencies[BUNDLED_LIBRARY]

  // npm links the command that the committed manifest names.
  const { bin } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  writeCommand(ROOT, bin.quorumlite)

  manifest.files = ['bin', 'dist', 'lib', 'workspaces', bin.quorumlite]
  writeManifest(ROOT, manifest)
}
