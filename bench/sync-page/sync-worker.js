import { indexedDb } from '@quorumlite/sync/indexed-db'
import { opfs } from '@quorumlite/sync/opfs'
import { serveSynced } from '@quorumlite/sync/worker'

addEventListener('message', ({ data: { storage } }) => {
  if (storage) serveSynced({ mutations: {}, storage: storage === 'opfs' ? opfs() : indexedDb() })
})
