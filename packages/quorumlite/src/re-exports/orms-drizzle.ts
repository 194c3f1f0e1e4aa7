export * from '@quorumlite/orms/drizzle'
