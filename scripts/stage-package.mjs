// Combines the built workspaces into the single package that users install. The `quorumlite`
// workspace goes in the package root, and the others go in `workspaces/NAME`.

import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join, posix, relative } from 'node:path'
import { globSync } from 'tinyglobby'
import { listPackages } from './packages.mjs'
import { stripInternal } from './strip-internal.mjs'

const ROOT = join(import.meta.dirname, '..')
const PRODUCT = 'quorumlite'
const SCOPE = '@quorumlite/'
/** The name of another workspace in an import, an export or a call of `resolve`. */
const WORKSPACE_IMPORT = /(?<=\b(?:from |import |import\(|resolve\()["'])@quorumlite\/[^"']+/g
/** An import of `quorumlite` itself. The match is stricter, because comments and messages quote it. */
const PRODUCT_IMPORT =
  /(?<=(?:^(?:import|export) .*|^(?! *\*).*\bimport\()["'])quorumlite(?:\/[\w/-]+)?(?=["'])/gm
/** The entry point of `quorumlite` that only the CLI may import. */
const INTERNAL_ENTRY = './internal'
/**
 * This library and its binaries are included in the package. If it were a regular dependency, pnpm
 * would refuse to install it until the user approved or denied its install script.
 */
export const BUNDLED_LIBRARY = 'classic-level'
/** Process managers refer to the script of the CLI by this path, so it must not change. */
const COMMAND_SCRIPT = 'bin/quorumlite.js'

const workspaces = new Map(listPackages().map((each) => [each.manifest.name, each]))

/**
 * Writes the package's files, except its manifest and documents, to `staging`. The bundled library
 * goes in the `node_modules` of the subdirectory `libraryParent`.
 */
export function stagePackage(staging, libraryParent = '.') {
  for (const workspace of workspaces.values()) copyWorkspace(workspace, staging)
  writeCommand(staging, COMMAND_SCRIPT)
  copyLibrary(BUNDLED_LIBRARY, ROOT, join(staging, libraryParent))
}

/** The directory of a workspace within the package. */
function placeOf(name) {
  return name === PRODUCT ? '.' : name.replace(SCOPE, 'workspaces/')
}

function copyWorkspace(workspace, staging) {
  const { name, files, version, type, sideEffects } = workspace.manifest
  const directory = join(ROOT, workspace.directory)
  for (const file of globSync(files, { cwd: directory, ignore: '**/*.map' })) {
    if (!isShipped(file, workspace)) continue
    const path = posix.join(placeOf(name), file)
    let content = readFileSync(join(directory, file))
    if (file.endsWith('.d.ts')) content = stripInternal(content.toString())
    if (/\.(c?js|d\.ts)$/.test(file)) content = link(content.toString(), path)
    mkdirSync(dirname(join(staging, path)), { recursive: true })
    writeFileSync(join(staging, path), content)
  }
  // Bundlers read `sideEffects` from the manifest that is nearest to a file.
  if (name !== PRODUCT) writeManifest(join(staging, placeOf(name)), { version, type, sideEffects })
}

/** Writes a script that starts the CLI, at the path `script` of the package. */
export function writeCommand(staging, script) {
  const main = posix.relative(posix.dirname(script), `${placeOf(`${SCOPE}cli`)}/dist/main.js`)
  mkdirSync(dirname(join(staging, script)), { recursive: true })
  writeFileSync(join(staging, script), `#!/usr/bin/env node\nimport '${main}'\n`, { mode: 0o755 })
}

function isShipped(file, { directory, manifest }) {
  const [, module, extension] = /^dist\/(.*)\.(js|d\.ts)$/.exec(file) ?? []
  if (!module) return true
  // The compiler does not delete the output of a source that was renamed or removed.
  if (!existsSync(join(ROOT, directory, 'src', `${module}.ts`))) return false
  // A workspace with bundled entry points runs from `lib`. Only `quorumlite` also has entry
  // points in `dist`.
  return extension === 'd.ts' || !manifest.files.includes('lib') || manifest.name === PRODUCT
}

/**
 * Replaces workspace names in imports with relative paths. Every tool supports relative paths,
 * whereas TypeScript ignores a manifest's `imports` field with `moduleResolution: node10`.
 */
function link(code, path) {
  const toRelative = (specifier) => {
    const [, name, entry] = /^((?:@[^/]+\/)?[^/]+)(.*)/.exec(specifier)
    const conditions = workspaces.get(name)?.manifest.exports[`.${entry}`]
    assert.ok(conditions, `${path} imports ${specifier}, which no workspace exports`)
    const file = path.endsWith('.d.ts')
      ? conditions.types.replace(/\.d\.ts$/, '.js')
      : conditions.default
    const target = posix.relative(posix.dirname(path), posix.join(placeOf(name), file))
    return target.startsWith('.') ? target : `./${target}`
  }
  return code
    .replaceAll(WORKSPACE_IMPORT, toRelative)
    .replaceAll(PRODUCT_IMPORT, toRelative)
    .replace(/^\/\/# sourceMappingURL=.*/m, '')
}

/** Copies an installed library and its dependencies, at the versions in our lockfile. */
function copyLibrary(name, importerDirectory, staging) {
  const candidates = createRequire(join(importerDirectory, 'index.js')).resolve.paths(`${name}/`)
  const directory = candidates.map((each) => join(each, name)).find((each) => existsSync(each))
  cpSync(directory, join(staging, relative(ROOT, directory)), { recursive: true })
  const { dependencies = {} } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'))
  for (const needed of Object.keys(dependencies)) copyLibrary(needed, directory, staging)
}

export function joinManifests() {
  const manifest = structuredClone(workspaces.get(PRODUCT).manifest)
  for (const field of ['private', 'files', 'scripts']) delete manifest[field]
  delete manifest.exports[INTERNAL_ENTRY]

  manifest.bin = { [PRODUCT]: COMMAND_SCRIPT }

  // With `moduleResolution: node10`, TypeScript ignores `exports`, and reads `typesVersions`.
  manifest.typesVersions = { '*': {} }
  for (const [entry, { types, default: code }] of Object.entries(manifest.exports)) {
    manifest.exports[entry] = { types, default: code }
    if (entry === '.') Object.assign(manifest, { main: code, types })
    else manifest.typesVersions['*'][entry.slice('./'.length)] = [types]
  }

  manifest.dependencies = librariesIn('dependencies')
  manifest.bundleDependencies = [BUNDLED_LIBRARY]
  for (const [peer, range] of Object.entries(librariesIn('peerDependencies'))) {
    manifest.peerDependencies[peer] = range
    manifest.peerDependenciesMeta[peer] = { optional: true }
  }
  return manifest
}

/** The libraries that any workspace lists in this field of its manifest, with their versions. */
function librariesIn(field) {
  const versions = {}
  for (const { manifest } of workspaces.values()) {
    for (const [name, version] of Object.entries(manifest[field] ?? {})) {
      if (workspaces.has(name)) continue
      versions[name] ??= version
      assert.equal(version, versions[name], `The workspaces require different versions of ${name}.`)
    }
  }
  return versions
}

export function writeManifest(directory, manifest) {
  writeFileSync(join(directory, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
}
