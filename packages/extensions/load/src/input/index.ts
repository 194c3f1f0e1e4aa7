// The reading of files, which the command shares with the CSV loader.

export { decodeText } from './decode-text.ts'
export { chunksOf, type InputSource, interrupted, openInput } from './open-input.ts'
export { wholeLines } from './whole-lines.ts'
