export * from '@quorumlite/sync'
