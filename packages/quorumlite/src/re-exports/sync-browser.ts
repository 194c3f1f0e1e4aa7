export * from '@quorumlite/sync/browser'
