export * from '@quorumlite/load'
