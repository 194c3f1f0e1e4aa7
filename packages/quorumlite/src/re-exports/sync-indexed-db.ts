export * from '@quorumlite/sync/indexed-db'
