// Each file in transcripts/ shows the events of a small cluster step by step. To update the files after an intended
// change, run `npx vitest run test/unit/raft/transcripts.test.ts -u` and review the difference.

import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { runTranscript } from './support/transcript.ts'

const DIRECTORY = new URL('./transcripts/', import.meta.url)

for (const name of readdirSync(DIRECTORY)) {
  test(`transcript: ${name}`, async () => {
    const transcript = readFileSync(new URL(name, DIRECTORY), 'utf8')
    await expect(runTranscript(transcript)).toMatchFileSnapshot(`./transcripts/${name}`)
  })
}
