export * from '@quorumlite/sync/worker'
