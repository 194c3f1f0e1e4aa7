export * from '@quorumlite/orms'
