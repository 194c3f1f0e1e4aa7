export * from '@quorumlite/orms/prisma'
