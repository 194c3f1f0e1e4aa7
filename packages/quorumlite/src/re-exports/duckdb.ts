export * from '@quorumlite/duckdb'
