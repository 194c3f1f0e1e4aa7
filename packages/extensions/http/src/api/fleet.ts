import * as v from 'valibot'
import { Count, described, Done, endpoint, fleetOf, Time, toTime } from './define-endpoint.ts'

const Balance = v.picklist(['auto', 'suggest', 'off'])
const Share = (text: string) => described(v.number(), `From 0 to 1: ${text}.`)
const MOVE = { database: v.string(), from: v.string(), to: v.string(), reason: v.string() }

const Usage = v.object({
  databases: Count,
  bytes: Count,
  fill: Share('the highest of the next three'),
  disk: Share('the size of the databases, against that and the free disk space together'),
  count: Share('their number, against the 10,000 that a cluster can have'),
  busy: Share('the share of the last 15 minutes in which the leader was busy'),
})

export const FleetState = v.object({
  clusters: described(
    v.array(
      v.object({
        name: v.string(),
        addresses: v.array(v.string()),
        state: v.picklist(['joining', 'serving', 'fenced', 'unconfirmed', 'draining', 'drained']),
        usage: described(v.nullable(Usage), 'null if it is drained, or has not answered.'),
      }),
    ),
    'The first is the home.',
  ),
  moves: described(
    v.array(
      v.object({
        ...MOVE,
        phase: v.picklist(['copying', 'following', 'switching', 'done', 'failed']),
        bytes: Count,
        bytesTotal: Count,
        changedAt: described(Time, 'When it has last made progress.'),
      }),
    ),
    'Those in progress, and those that have ended within the last minute.',
  ),
  balance: Balance,
  globals: v.array(v.string()),
  problems: v.array(v.string()),
})

export const FleetPlan = v.object({
  moves: v.array(v.object(MOVE)),
  obstacles: described(v.array(v.string()), 'Why a cluster takes part in no move now.'),
})

const FOR_READERS = { needs: '`read` for all databases', isForReaders: true }
const needs = '`admin` for all databases'

export const FLEET_ENDPOINTS = [
  endpoint(
    {
      method: 'GET',
      path: '/fleet',
      operationId: 'getFleet',
      summary: 'The clusters of the fleet with their fill, the moves, and problems',
      ...FOR_READERS,
      result: FleetState,
    },
    async ({ client, signal }) => {
      const { clusters, moves, balance, globals, problems } = await fleetOf(client).overview({
        signal,
      })
      return {
        clusters: clusters.map(({ name, addresses, state, usage = null }) => {
          return { name, addresses: [...addresses], state, usage }
        }),
        moves: moves.map(({ changedAtMs, ...move }) => ({
          ...move,
          changedAt: toTime(changedAtMs),
        })),
        balance,
        globals: [...globals],
        problems: [...problems],
      }
    },
  ),
  endpoint(
    {
      method: 'GET',
      path: '/fleet/plan',
      operationId: 'planMoves',
      summary: 'What drains and the balancer would move now, and why',
      ...FOR_READERS,
      result: FleetPlan,
    },
    async ({ client, signal }) => {
      const { moves, obstacles } = await fleetOf(client).plan({ signal })
      return { moves: [...moves], obstacles: [...obstacles] }
    },
  ),
  endpoint(
    {
      method: 'POST',
      path: '/fleet/moves',
      operationId: 'beginMove',
      summary: 'Begins to move a database to another cluster. `GET /fleet` shows how it goes on',
      needs,
      body: v.strictObject({
        database: v.string(),
        to: v.string(),
        pin: described(v.optional(v.boolean()), 'Whether the balancer and drains leave it there.'),
        force: described(v.optional(v.boolean()), 'Rolls back transactions that stay open.'),
      }),
      result: Done,
    },
    async ({ client, body: { database, to, pin, force }, timeLimit }) => {
      await fleetOf(client).move(database, to, { ...timeLimit, pin, force, wait: false })
      return {}
    },
  ),
  endpoint(
    {
      method: 'PUT',
      path: '/fleet/clusters/:cluster',
      operationId: 'setClusterState',
      summary: 'Begins to drain a cluster, or lets it accept databases again',
      needs,
      body: v.strictObject({ state: v.picklist(['draining', 'serving']) }),
      result: Done,
    },
    async ({ client, param, body, timeLimit }) => {
      const [fleet, name] = [fleetOf(client), param('cluster')]
      if (body.state === 'serving') await fleet.undrain(name, timeLimit)
      else await fleet.drain(name, { ...timeLimit, wait: false })
      return {}
    },
  ),
  endpoint(
    {
      method: 'PUT',
      path: '/fleet/policy',
      operationId: 'setFleetPolicy',
      summary: 'Sets whether the balancer moves databases, only plans that, or is off',
      needs,
      body: v.strictObject({ balance: Balance }),
      result: Done,
    },
    async ({ client, body, timeLimit }) => {
      await fleetOf(client).setPolicy(body, timeLimit)
      return {}
    },
  ),
]
