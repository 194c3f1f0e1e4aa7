// A mistake in a workflow or a CI script can skip checks, or ignore their failure, without any error.

import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { read } from './architecture/sources.ts'

interface Step {
  readonly run?: string
  readonly if?: unknown
  readonly 'continue-on-error'?: unknown
}

interface Job extends Omit<Step, 'run'> {
  readonly uses?: string
  readonly needs?: readonly string[]
  readonly steps?: readonly Step[]
  readonly strategy?: {
    readonly matrix: {
      readonly part?: readonly string[]
      readonly node?: readonly number[]
      readonly exclude?: readonly { readonly part?: string; readonly node?: number }[]
    }
  }
}

interface Workflow {
  readonly on: Record<string, unknown>
  readonly jobs: Record<string, Job>
}

const readWorkflow = (file: string): Workflow =>
  parse(read(`.github/workflows/${file}`)) as Workflow

const partsOf = (script: string, list: 'DEFAULT' | 'OPTIONAL'): string[] =>
  new RegExp(`^${list}_PARTS=\\(([^)]*)\\)`, 'm').exec(read(script))![1]!.match(/\S+/g) ?? []

/** The parts for which the matrix of a job has at least one combination. */
function partsInMatrix({ strategy }: Job): string[] {
  const { part: parts = [], node: versions = [undefined], exclude = [] } = strategy?.matrix ?? {}
  const isExcluded = (part: string, node: number | undefined): boolean =>
    exclude.some((each) => (each.part ?? part) === part && (each.node ?? node) === node)
  return parts.filter((part) => versions.some((node) => !isExcluded(part, node)))
}

function expectMandatory(jobOrStep: Job | Step): void {
  expect(jobOrStep).not.toHaveProperty('if')
  expect(jobOrStep).not.toHaveProperty('continue-on-error')
}

describe.each([
  { script: '.ci/run', workflow: 'ci.yml', events: ['push', 'pull_request'] },
  { script: '.ci/nightly', workflow: 'nightly.yml', events: ['schedule'] },
])('$workflow and $script', ({ script, workflow, events }) => {
  const { on, jobs } = readWorkflow(workflow)
  const defaultParts = partsOf(script, 'DEFAULT')

  test('the workflow has its own triggers, and the release can call it', () => {
    expect(Object.keys(on)).toEqual(expect.arrayContaining([...events, 'workflow_call']))
  })

  test('the workflow runs every default part, and fails if one fails', () => {
    expect(Object.values(jobs).flatMap(partsInMatrix)).toEqual(defaultParts)
    for (const job of Object.values(jobs)) {
      expectMandatory(job)
      if (!job.strategy?.matrix.part) continue
      const step = job.steps!.find(({ run }) => run === `${script} \${{ matrix.part }}`)
      expect(step, 'the step that runs the script').toBeDefined()
      expectMandatory(step!)
    }
  })

  test('every part has a function, and every function is a part', () => {
    const functions = [...read(script).matchAll(/^run_(\w+)\(\)/gm)].map(([, name]) => name)
    const parts = [...defaultParts, ...partsOf(script, 'OPTIONAL')]
    expect(new Set(parts.map((part) => part.split('-')[0]))).toEqual(new Set(functions))
  })

  test('there is a part for every shard of the tests', () => {
    const count = Number(/--shard "\$1\/(\d+)"/.exec(read(script))![1])
    const shards = defaultParts.flatMap((part) => /-(\d+)$/.exec(part)?.[1] ?? [])
    expect(shards.map(Number)).toEqual(Array.from({ length: count }, (_, i) => i + 1))
  })

  test('a release is published only after the workflow has passed', () => {
    const { publish, ...others } = readWorkflow('release.yml').jobs
    const required = publish!.needs!.map((name) => others[name]!)
    expect(required.map(({ uses }) => uses)).toContain(`./.github/workflows/${workflow}`)
    // With one of these functions in its condition, a job runs even if a job that it needs fails.
    expect(String(publish!.if)).not.toMatch(/\b(always|cancelled|failure|success)\(/)
  })
})
