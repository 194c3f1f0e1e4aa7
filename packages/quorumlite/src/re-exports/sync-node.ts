export * from '@quorumlite/sync/node'
