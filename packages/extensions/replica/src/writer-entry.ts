// The process that writes a replica's file. It lives exactly as long as its channel to the parent.

import { createFileWriter, type WriterRequest } from './file-writer.ts'

const answer = createFileWriter()

// A terminal or a service manager sends these to the parent too, which decides when to stop.
for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM'] as const) process.on(signal, () => {})
process.on('message', (request: WriterRequest) => process.send!(answer(request), () => {}))
process.on('disconnect', () => void answer({ method: 'release', args: [false] }))
