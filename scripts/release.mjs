// `npm run release`: uses the files in .changeset to bump all package versions and update
// CHANGELOG.md, then creates a commit and a tag. It does not push or publish anything.

import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import getReleasePlan from '@changesets/get-release-plan'

process.chdir(join(import.meta.dirname, '..'))

if (run('git', 'status', '--porcelain')) refuse('Commit or remove your changes first.')
const { changesets, releases } = await getReleasePlan(process.cwd())
const release = releases.find(({ name, type }) => name === 'quorumlite' && type !== 'none')
if (!release) refuse("There is nothing to release. Run 'npx changeset' to describe a change.")
const version = release.newVersion
const tag = `v${version}`
if (run('git', 'tag', '--list', tag)) refuse(`The tag ${tag} already exists.`)
// Every later release is tested against these recordings.
const series = version.split('.', 2).join('.')
const isRecorded = (scenario) => existsSync(`test/upgrades/directories/${series}-${scenario}.br`)
if (!['clean', 'killed', 'fleet'].every(isRecorded)) {
  refuse(
    `Release ${series} has no recorded data directories. Build, run 'node test/upgrades/record-release.mjs . ${series}', and commit the files.`,
  )
}
if (!existsSync(`test/upgrades/archives/release-${series}.json`)) {
  refuse(
    `Release ${series} has no recorded backups. Build, run 'node test/upgrades/make-archives.mjs . ${series}', and commit the file.`,
  )
}

run('npx', '--no-install', 'changeset', 'version')
run('npm', 'pkg', 'set', `version=${version}`)
run('npm', 'install', '--package-lock-only')
replaceIn('packages/core/wire/src/product-version.ts', `'${release.oldVersion}'`, `'${version}'`)
// The docs name the exact tarball, because Windows shells don't expand globs.
const oldTarball = `quorumlite-${release.oldVersion}.tgz`
const installPages = run('git', 'grep', '-lF', oldTarball, '--', '*.md', ':!CHANGELOG.md')
for (const page of installPages.trim().split('\n')) {
  const text = readFileSync(page, 'utf8')
  writeFileSync(page, text.replaceAll(oldTarball, `quorumlite-${version}.tgz`))
}
// Changesets would write a changelog for each package, mostly of updated dependencies.
const notes = changesets.map(({ summary }) => `${summary}\n\n`)
replaceIn('CHANGELOG.md', '\n## ', `\n## ${version}\n\n${notes.join('')}## `)

run('git', 'commit', '--all', '--message', `Release ${version}`)
run('git', 'tag', '--annotate', tag, '--message', `Release ${version}`)
console.log(`Tagged ${tag}. Review the commit, then run 'git push --follow-tags'.`)

function run(command, ...args) {
  return execFileSync(command, args, { encoding: 'utf8' })
}

function replaceIn(file, text, replacement) {
  const content = readFileSync(file, 'utf8')
  if (!content.includes(text)) refuse(`${file} does not contain ${JSON.stringify(text)}.`)
  writeFileSync(
    file,
    content.replace(text, () => replacement),
  )
}

function refuse(message) {
  console.error(message)
  process.exit(1)
}
