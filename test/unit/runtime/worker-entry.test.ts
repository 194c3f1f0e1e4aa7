import { mkdtempSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { chooseWorkerEntry } from '@quorumlite/runtime'
import { expect, onTestFinished, test } from 'vitest'

function build(): Record<'compiled' | 'bundled' | 'input' | 'list', URL> {
  const directory = mkdtempSync(join(tmpdir(), 'quorumlite-entry-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const write = (name: string, text = ''): URL => {
    writeFileSync(join(directory, name), text)
    return pathToFileURL(join(directory, name))
  }
  const input = write('input.js')
  const list = write('inputs.json', JSON.stringify({ 'input.js': statSync(input).mtimeMs }))
  return { compiled: write('compiled.js'), bundled: write('bundled.js'), input, list }
}

test('a worker starts from its bundle until one of its inputs changes', () => {
  const files = build()
  expect(chooseWorkerEntry(files)).toBe(files.bundled)
  utimesSync(files.input, 1, 1)
  expect(chooseWorkerEntry(files)).toBe(files.compiled)
})

test.each(['input', 'bundled'] as const)('without the %s file, the compiled one runs', (name) => {
  const files = build()
  rmSync(files[name])
  expect(chooseWorkerEntry(files)).toBe(files.compiled)
})

test('an installed package, which has no list of inputs, uses its bundle', () => {
  const files = build()
  rmSync(files.list)
  utimesSync(files.input, 1, 1)
  expect(chooseWorkerEntry(files)).toBe(files.bundled)
})
