export * from '@quorumlite/sync/server'
