export * from '@quorumlite/replica'
