import type { ClusterActivity } from '@quorumlite/cluster'
import { printable } from '../output.ts'

type Unanswered = ClusterActivity['unanswered']

/** Replaces the errors of a result, which JSON would show as empty objects. */
export function withErrorTexts(result: { readonly unanswered: Unanswered }): object {
  const unanswered = result.unanswered.map(({ error: { code, message }, ...member }) => ({
    ...member,
    error: { code, message },
  }))
  return { ...result, unanswered }
}

export function describeUnanswered(unanswered: Unanswered): string[] {
  return unanswered.map(
    ({ nodeId, error }) => `! could not query node ${nodeId}: ${printable(error.message)}`,
  )
}
