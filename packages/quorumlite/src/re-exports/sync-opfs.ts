export * from '@quorumlite/sync/opfs'
