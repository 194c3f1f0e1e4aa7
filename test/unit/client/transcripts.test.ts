import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { runTranscript } from './support/transcript.ts'

const DIRECTORY = new URL('./transcripts/', import.meta.url)

describe.each(readdirSync(DIRECTORY).filter((name) => name.endsWith('.txt')))('%s', (name) => {
  const file = new URL(name, DIRECTORY)
  const transcripts = readFileSync(file, 'utf8').trimEnd().split('\n\n')
  for (const [i, transcript] of transcripts.entries()) {
    test(transcript.slice('# '.length, transcript.indexOf('\n')), async () => {
      transcripts[i] = await runTranscript(transcript)
      if (process.env['QL_REWRITE']) writeFileSync(file, `${transcripts.join('\n\n')}\n`)
      else expect(transcripts[i]).toBe(transcript)
    })
  }
})
