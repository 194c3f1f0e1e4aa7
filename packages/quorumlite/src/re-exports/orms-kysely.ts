export * from '@quorumlite/orms/kysely'
