// A preload that cannot run twice: it notes that it has run, and opens a node.

import { appendFileSync } from 'node:fs'
import { open } from 'quorumlite'

appendFileSync('loads', 'i')
await (await open({ dataDir: 'preloaded', bootstrap: true })).close()
