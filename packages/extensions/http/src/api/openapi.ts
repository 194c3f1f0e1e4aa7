import { toJsonSchema } from '@valibot/to-json-schema'
import * as v from 'valibot'
import type { CSV, Description } from './define-endpoint.ts'
import { EVENTS } from './server-sent-events.ts'

const Failure = v.object({
  code: v.pipe(v.string(), v.description('A stable error code. See docs/reference/errors.md.')),
  message: v.string(),
  hint: v.pipe(v.string(), v.description('A human-readable suggestion for resolving the error.')),
})

/** Builds the OpenAPI document of the endpoints: https://spec.openapis.org/oas/v3.1.0 */
export function toOpenApi(groups: Record<string, readonly Description[]>): object {
  const paths: Record<string, Record<string, object>> = {}
  for (const [tag, endpoints] of Object.entries(groups)) {
    for (const endpoint of endpoints) {
      const operations = (paths[endpoint.path.replace(/:(\w+)/g, '{$1}')] ??= {})
      operations[endpoint.method.toLowerCase()] = { tags: [tag], ...toOperation(endpoint) }
    }
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'quorumlite',
      version: '1',
      description: 'The cluster management API. To run SQL, use the libSQL or rqlite protocol.',
    },
    servers: [{ url: '.', description: 'The base URL that this document is served from' }],
    security: [{ token: [] }],
    tags: Object.keys(groups).map((name) => ({ name })),
    paths,
    components: {
      securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
      responses: { failure: { description: 'Error', content: toContent(Failure) } },
    },
  }
}

function toOperation(endpoint: Description): object {
  const { path, operationId, summary, needs, query, body, result } = endpoint
  const inPath = [...path.matchAll(/:(\w+)/g)].map(([, name]) => ({
    name,
    in: 'path',
    required: true,
    schema: { type: 'string' },
  }))
  const inQuery = Object.entries(query?.entries ?? {}).map(([name, schema]) => ({
    name,
    in: 'query',
    schema: toSchema(schema),
  }))
  return {
    operationId,
    summary,
    description: `Requires ${needs}.`,
    parameters: [...inPath, ...inQuery],
    ...(body && { requestBody: { required: true, content: toContent(body) } }),
    responses: {
      200: { description: 'Success', content: toContent(result) },
      default: { $ref: '#/components/responses/failure' },
    },
  }
}

function toContent(body: Description['result'] | typeof CSV): object {
  if (typeof body === 'string') return { [body]: {} }
  if ('events' in body) return { [EVENTS]: { schema: toSchema(body.events) } }
  return { 'application/json': { schema: toSchema(body) } }
}

function toSchema(schema: v.GenericSchema): object {
  const { $schema: _dialect, ...rest } = toJsonSchema(schema, {
    target: 'draft-2020-12',
    typeMode: 'input',
  })
  return rest
}
