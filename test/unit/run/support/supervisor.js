// A supervisor for tests to kill. It starts the command in its arguments, and pauses it on request.

import { startLauncher } from '../../../../packages/extensions/run/dist/program/launcher.js'

const launcher = await startLauncher({ command: process.argv.slice(2), environment: process.env })
const program = await launcher.start()
process.on('message', () => {
  program.pause()
  process.send('paused')
})
