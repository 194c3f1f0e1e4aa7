// An import from a local PostgreSQL server, whose CPU time is not counted. The size is the number of rows.

import { PostgresServer } from '@quorumlite/harness/postgres-server'
import { loadFromPostgres } from 'quorumlite/load'
import { checkCount, DRIVERS, type Feature } from './feature.ts'

const createOrders = (size: number): string => `
  CREATE TABLE orders (
    id bigserial PRIMARY KEY, customer int NOT NULL, total numeric(12,2) CHECK (total >= 0),
    note text, tags text[], details jsonb, created_at timestamptz NOT NULL DEFAULT now());
  INSERT INTO orders (customer, total, note, tags, details)
    SELECT n % 1000, n / 100.0, md5(n::text), ARRAY['tag' || n % 9], jsonb_build_object('n', n)
    FROM generate_series(1, ${size}) n;
  CREATE INDEX ON orders (customer, created_at)`

export const POSTGRES_FEATURES: readonly Feature[] = [
  {
    name: 'load from PostgreSQL',
    size: 10_000,
    interfaces: [...DRIVERS, 'cli'],
    prepare: async ({ via, client, cli, resources }, size) => {
      const server = await PostgresServer.start('fsync=off')
      resources.push(server)
      const url = server.create('shop', createOrders(size))
      if (via === 'cli') return () => cli(['load', url, '--db', 'loaded'])
      return async () => {
        const { tables } = await loadFromPostgres(client, 'loaded', url)
        checkCount(tables[0]!.rows, size)
      }
    },
  },
]
