// `quorumlite load` of a help desk's database, and its copy into another database of PostgreSQL.

import { MAIN } from '@quorumlite/harness/command-line'
import { postgresProgram, PostgresServer } from '@quorumlite/harness/postgres-server'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { interleaved, type Result, scaleSize, type Suite } from '../suite.ts'

const USERS = 5_000
const TICKETS = 100_000
const EVENTS = 1_000_000

const helpDesk = (users: number, tickets: number, events: number): string => `
  CREATE TYPE status AS ENUM ('open', 'pending', 'closed');
  CREATE TABLE users (
    id uuid PRIMARY KEY, email text NOT NULL UNIQUE, name text NOT NULL,
    balance numeric(12,2) NOT NULL DEFAULT 0, created_at timestamptz NOT NULL DEFAULT now());
  CREATE TABLE tickets (
    id serial PRIMARY KEY, requester_id uuid NOT NULL, subject varchar(200) NOT NULL, body text NOT NULL,
    status status NOT NULL DEFAULT 'open', priority int NOT NULL CHECK (priority BETWEEN 1 AND 4),
    tags text[] NOT NULL DEFAULT '{}', created_at timestamptz NOT NULL DEFAULT now());
  CREATE TABLE events (
    id bigserial PRIMARY KEY, ticket_id int NOT NULL, actor_id uuid, kind text NOT NULL,
    payload jsonb NOT NULL, created_at timestamptz NOT NULL DEFAULT now());
  INSERT INTO users
    SELECT md5(n::text)::uuid, 'user' || n || '@example.com', 'User ' || n, n * 0.37
    FROM generate_series(1, ${users}) n;
  INSERT INTO tickets (requester_id, subject, body, status, priority, tags, created_at)
    SELECT md5((1 + n % ${users})::text)::uuid, 'Problem number ' || n, repeat(md5(n::text) || ' ', 6),
      (enum_range(NULL::status))[1 + n % 3], 1 + n % 4, ARRAY['tag' || n % 9],
      now() - (${tickets} - n) * interval '300.000007 s'
    FROM generate_series(1, ${tickets}) n;
  INSERT INTO events (ticket_id, actor_id, kind, payload, created_at)
    SELECT 1 + n * 7919::int8 % ${tickets}, md5((1 + n % ${users})::text)::uuid,
      (ARRAY['comment', 'assigned', 'status'])[1 + n % 3],
      jsonb_build_object('n', n, 'note', md5(n::text)), now() - (${events} - n) * interval '30.000007 s'
    FROM generate_series(1, ${events}) n;
  ALTER TABLE tickets ADD FOREIGN KEY (requester_id) REFERENCES users;
  ALTER TABLE events ADD FOREIGN KEY (ticket_id) REFERENCES tickets ON DELETE CASCADE;
  CREATE INDEX ON tickets (requester_id);
  CREATE INDEX ON tickets (status, created_at);
  CREATE INDEX ON events (ticket_id, created_at);
  VACUUM ANALYZE;
  CHECKPOINT`

export const postgresImport: Suite = {
  name: 'postgres-import',
  summary: 'an import of 1,100,000 rows from PostgreSQL into one node, vs. pg_dump | psql',
  async run(options) {
    await using server = await PostgresServer.start()
    await using cluster = await ProcessCluster.start(1)
    options.addVersion('postgresql', server.psql('postgres', 'SHOW server_version'))
    options.progress('inserting')
    const size = (rows: number): number => scaleSize(rows, options)
    const source = server.create('helpdesk', helpDesk(size(USERS), size(TICKETS), size(EVENTS)))
    const target = ['--connect', cluster.addresses.join(), '--secret', cluster.secretFile]
    const commands: Record<string, (database: string) => string[]> = {
      'pg_dump | psql': (database) => [
        'bash',
        '-c',
        'set -o pipefail; "$0" "$1" | "$2" -Xq -v ON_ERROR_STOP=1 "$3"',
        postgresProgram('pg_dump'),
        source,
        postgresProgram('psql'),
        server.create(database, ''),
      ],
      'quorumlite load': (database) => [
        process.execPath,
        MAIN,
        'load',
        source,
        '--db',
        database,
        ...target,
      ],
    }
    const results = await interleaved(
      options,
      Object.entries(commands).map(([label, command]) => ({
        label,
        async once(repeat) {
          const result = await time(label, command(`copy${repeat}`))
          // Otherwise, the server would vacuum and flush the copy during the next measurement.
          server.psql('postgres', `DROP DATABASE IF EXISTS copy${repeat}`)
          return result
        },
      })),
    )
    const reference = results.find(({ name }) => name === 'pg_dump | psql')?.extra?.['seconds']
    if (reference === undefined) return results
    return results.map(({ name, extra }) => ({
      name,
      extra: { ...extra, ratioToPgDump: extra!['seconds']! / reference },
    }))
  },
}

async function time(name: string, command: readonly string[]): Promise<Result> {
  const beganMs = performance.now()
  await using child = new Subprocess(command)
  if ((await child.closed) !== 0) throw new Error(`${name} failed: ${child.stderr}`)
  return { name, extra: { seconds: (performance.now() - beganMs) / 1000 } }
}
