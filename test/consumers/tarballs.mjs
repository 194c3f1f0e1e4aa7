import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { dirname, join } from 'node:path'
import { listPackages } from '../../scripts/packages.mjs'

export const ROOT = join(import.meta.dirname, '../..')

/** Packs every package into `directory`. Returns the tarball of each, with its manifest and the list of its files. */
export function pack(directory) {
  const packages = listPackages()
  const workspaces = packages.map(({ folder }) => `--workspace=${folder}`)
  const args = ['pack', '--json', '--silent', '--pack-destination', directory, ...workspaces]
  const packed = JSON.parse(execFileSync('npm', args, { cwd: ROOT, encoding: 'utf8' }))
  return packed.map(({ name, filename, files }) => ({
    name,
    manifest: packages.find(({ manifest }) => manifest.name === name).manifest,
    tarball: join(directory, filename),
    paths: new Set(files.map(({ path }) => path)),
  }))
}

/** Checks that all files exist that the manifest and the source maps refer to. */
export function checkContents({ name, manifest, paths }) {
  const bins = Object.values(manifest.bin ?? {})
  const targets = Object.values(manifest.exports).flatMap((conditions) => Object.values(conditions))
  for (const target of [...targets, ...bins]) {
    assert.ok(paths.has(target.replace(/^\.\//, '')), `${name} does not contain ${target}`)
  }
  for (const file of ['LICENSE', 'README.md']) assert.ok(paths.has(file), `${name} has no ${file}`)
  for (const path of paths) {
    assert.doesNotMatch(
      path,
      /\.test\.|tsbuildinfo|\.partial|\.turbo|node_modules/,
      `${name} ships ${path}`,
    )
    if (/^bundle\/.*\.js$/.test(path)) {
      assert.ok(
        paths.has(`${dirname(path)}/sbom.cdx.json`),
        `${name} ships ${path} without an SBOM`,
      )
    }
    const source = /^dist\/(.*)\.js$/.exec(path)?.[1]
    if (!source) continue
    assert.ok(paths.has(`src/${source}.ts`), `${name} ships ${path}, which has no source any more`)
    assert.ok(paths.has(`dist/${source}.d.ts`), `${name} ships ${path} without types`)
  }
}
