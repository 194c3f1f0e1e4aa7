// Notes each thread in which the preloads run.

import { appendFileSync } from 'node:fs'
import { isMainThread } from 'node:worker_threads'

appendFileSync('preloads', isMainThread ? 'main\n' : 'worker\n')
