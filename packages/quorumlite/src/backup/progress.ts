import type { ImportProgress } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'

export interface BackupProgress {
  /** A restore into a running cluster has the phases of an import instead of `restoring`. */
  readonly phase: 'copying' | 'verifying' | 'restoring' | ImportProgress['phase']
  readonly bytes: number
  readonly bytesTotal: number
}

export interface ProgressOptions {
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined
  /** Ends the work with ABORTED. */
  readonly signal?: AbortSignal
}

type Chunks = AsyncIterable<Uint8Array>

/** Returns a function that passes chunks on, and reports the bytes of all its calls together. */
export function trackProgress(
  phase: BackupProgress['phase'],
  bytesTotal: number,
  { onProgress, signal }: ProgressOptions,
): (chunks: Chunks) => Chunks {
  let bytes = 0
  return async function* (chunks) {
    for await (const chunk of chunks) {
      if (signal?.aborted) throw new QuorumliteError('ABORTED', `aborted while ${phase}`)
      bytes += chunk.length
      onProgress?.({ phase, bytes, bytesTotal })
      yield chunk
    }
  }
}
