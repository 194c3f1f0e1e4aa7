import { DEFAULT_NODE_LIMITS as NODE } from '../../../packages/node/src/api/limits.ts'
import type { LimitCases } from './limit-case.ts'

export const CLIENT_LIMITS: LimitCases = {
  uploadsPerStreamMax: {
    value: NODE.uploadsPerStreamMax,
    async exceed({ openRaw }) {
      const raw = await openRaw()
      for (let upload = 0; upload <= NODE.uploadsPerStreamMax; upload++) {
        await raw.ask({
          kind: 'importChunk',
          value: { upload, offset: 0, data: new Uint8Array(1) },
        })
      }
    },
  },
}
