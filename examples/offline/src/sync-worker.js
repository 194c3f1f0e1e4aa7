// SQLite and the mutations run in this worker, so they never block the page.

import { opfs } from 'quorumlite/sync/opfs'
import { serveSynced } from 'quorumlite/sync/worker'
import { mutations } from './mutations.js'

serveSynced({ mutations, storage: opfs() })
