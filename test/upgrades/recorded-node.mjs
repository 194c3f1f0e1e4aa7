// A node of any release, for record-release.mjs. The arguments are a built checkout, and the options
// of `open` as JSON.

import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

const [checkout, options] = process.argv.slice(2)
const entry = pathToFileURL(join(checkout, 'node_modules/quorumlite/dist/index.js'))
const { open } = await import(entry.href)
const opened = await open(JSON.parse(options))

process.on('disconnect', () => process.exit(1))
process.on('message', (command) => {
  if (command === 'close') void opened.close().then(() => process.exit(0))
  if (command === 'dieInCheckpoint') void dieInCheckpoint()
})
process.send(opened.node.nodeId)

/** Releases 0.1 and 0.2 overwrite pages in place. This kills the process when some are overwritten. */
async function dieInCheckpoint() {
  // Release 0.2 has a bundled copy.
  const bundled = pathToFileURL(join(checkout, 'packages/storage/dist/vendor/classic-level.js'))
  const { ClassicLevel } = existsSync(bundled)
    ? await import(bundled.href)
    : createRequire(entry)('classic-level')
  const { batch } = ClassicLevel.prototype
  let hasTarget = false
  ClassicLevel.prototype.batch = function () {
    const chained = batch.call(this)
    const [put, write] = [chained.put.bind(chained), chained.write.bind(chained)]
    let overwrites = false
    chained.put = (key, value) => {
      if (key.length === 22) overwrites = hasTarget
      if (key.length === 6 && key[5] === 0) hasTarget = Buffer.from(value).readUInt32LE(80) > 0
      return put(key, value)
    }
    chained.write = async (writeOptions) => {
      await write(writeOptions)
      if (overwrites) process.kill(process.pid, 'SIGKILL')
    }
    return chained
  }
}
