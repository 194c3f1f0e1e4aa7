// A guide begins with a program, and its later blocks continue that program. This file is JavaScript
// because the runners in test/adapters use it without a compiler.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'

/** The lines at the end of a program that close what it has opened. */
const CLOSING = /(?:\nawait \w+\.(?:close|destroy)\(\))*$/

/** Inserts the later blocks into the first one, before its closing lines. */
export function joinBlocks([first, ...later]) {
  const end = first.search(CLOSING)
  return [first.slice(0, end), ...later].join('\n') + first.slice(end)
}

/** Joins all blocks of a Markdown file that have this label, such as `ts orms`. */
export function readProgram(file, label) {
  const blocks = [...readFileSync(file, 'utf8').matchAll(/^```([^\n]+)\n(.*?)\n```$/gms)]
    .filter(([, opening]) => opening === label)
    .map(([, , code]) => code)
  assert.ok(blocks.length > 0, `${file} has no block with the label '${label}'`)
  return joinBlocks(blocks)
}
