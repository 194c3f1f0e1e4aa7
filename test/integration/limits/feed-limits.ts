import type { ClientRequestBody } from '@quorumlite/wire'
import { expect } from 'vitest'
import type { NodeLimits } from '../../../packages/core/node/src/api/resolve-limits.ts'
import type { LimitCases, Scene } from './limit-case.ts'
import { expectProblem, flood, lowered, usageOf, wait } from './scene-steps.ts'

/** Neither gets credit for its second chunk. */
export const COMMITS: ClientRequestBody = {
  kind: 'commits',
  value: { after: undefined, database: '', pages: false, window: 1 },
}
export const PAGES: ClientRequestBody = {
  kind: 'pages',
  value: {
    database: '',
    consistency: 'stale',
    minimum: undefined,
    stalenessMaxMs: 0,
    window: 1,
    databases: [],
    since: [],
    sendsUnlisted: true,
  },
}

export const FEED_LIMITS: LimitCases = {
  ...ofStreams('commitStreamsPerStreamMax', COMMITS),
  ...ofStreams('commitStreamsMax', COMMITS),
  ...ofStreams('pageStreamsPerStreamMax', PAGES),
  ...ofStreams('pageStreamsMax', PAGES),
}

function ofStreams(name: keyof NodeLimits, request: ClientRequestBody): LimitCases {
  const exceed = async (scene: Scene): Promise<void> => {
    const raw = await scene.openRaw()
    try {
      await flood(scene, raw, 12, () => request)
    } finally {
      await expectProblem(scene, name)
      raw.channel.abort(new Error('the client is gone'))
      await wait(scene, 100)
      expect(await usageOf(scene, name)).toBe(0)
    }
  }
  return { [name]: { ...lowered(name, 4), exceed } }
}
