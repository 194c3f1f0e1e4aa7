// Checks that a node remembers after a crash what it has sent to others: its votes, the entries that it acknowledged, and the
// configuration that it knew to be committed.

import { type Message, MessageType } from '@quorumlite/raft'
import type { NodeStorage } from '@quorumlite/storage'

/** Id of the only Raft group. */
export const FIRST_GROUP = 1

/** What the messages of one node imply about its disk. */
interface NodeClaims {
  /** Its vote in the highest term in which it voted. */
  vote: { readonly term: number; readonly candidate: number }
  /** It has acknowledged all entries up to this index to the leader of this term. */
  log: { term: number; index: number }
  /** Highest commit index that it reported. */
  commit: number
}

export class DurabilityChecker {
  readonly violations: string[] = []
  readonly #byNode = new Map<number, NodeClaims>()
  /** Indexes of committed configuration changes, ascending. */
  readonly #configurations: number[] = []

  /** A node has received this message. */
  onMessage({ type, from, to, term, index, reject, commit }: Message): void {
    switch (type) {
      case MessageType.vote:
        return this.#vote(from, term, from)
      case MessageType.voteResponse:
        return reject ? undefined : this.#vote(from, term, to)
      case MessageType.append:
        // A leader has voted for itself, and that vote was durable before it could win.
        return this.#vote(from, term, from)
      case MessageType.appendResponse: {
        if (reject) return
        const claims = this.#of(from)
        claims.commit = Math.max(claims.commit, commit)
        const { log } = claims
        if (term > log.term) claims.log = { term, index }
        else if (term === log.term) log.index = Math.max(log.index, index)
      }
    }
  }

  /** In this term the node's log was truncated after `index`. Acknowledgements of earlier terms no longer hold beyond it. */
  onTruncate(node: number, term: number, index: number): void {
    const claims = this.#of(node)
    claims.log = { term, index: Math.min(claims.log.index, index) }
  }

  /** A configuration change was committed at this index. */
  onConfiguration(index: number): void {
    if (index > (this.#configurations.at(-1) ?? 0)) this.#configurations.push(index)
  }

  /** A node applies a configuration change only when its commit index is durable. */
  onConfigurationApplied(node: number, index: number): void {
    const claims = this.#of(node)
    claims.commit = Math.max(claims.commit, index)
    this.onConfiguration(index)
  }

  /** A node starts with this storage. */
  onStorage(storage: Pick<NodeStorage, 'identity' | 'replica'>): void {
    const { identity } = storage
    const claims = identity && this.#byNode.get(identity.nodeId)
    if (!claims) return
    const log = storage.replica
    const { hardState } = log.initialState()
    const stored = `term ${hardState.term}, vote ${hardState.vote}, commit ${hardState.commit}, log to ${log.lastIndex()}`
    const report = (what: string): void =>
      void this.violations.push(`node ${identity.nodeId} starts with ${stored}, but ${what}`)
    const { vote, log: acknowledged, commit } = claims
    if (hardState.term < vote.term) report(`had voted in term ${vote.term}`)
    if (hardState.term === vote.term && hardState.vote !== vote.candidate)
      report(`had voted for ${vote.candidate} in that term`)
    if (log.lastIndex() < acknowledged.index) report(`had acknowledged entry ${acknowledged.index}`)
    // The commit index itself may be lost, but not behind a configuration change that was committed.
    const configuration = this.#configurations.findLast((index) => index <= commit) ?? 0
    if (hardState.commit < configuration)
      report(`had the configuration of entry ${configuration} in force`)
  }

  #vote(node: number, term: number, candidate: number): void {
    const claims = this.#of(node)
    const { vote } = claims
    if (term > vote.term) claims.vote = { term, candidate }
    else if (term === vote.term && candidate !== vote.candidate)
      this.violations.push(
        `node ${node} voted for ${vote.candidate} and for ${candidate} in term ${term}`,
      )
  }

  #of(node: number): NodeClaims {
    let claims = this.#byNode.get(node)
    if (!claims) {
      claims = { vote: { term: 0, candidate: 0 }, log: { term: 0, index: 0 }, commit: 0 }
      this.#byNode.set(node, claims)
    }
    return claims
  }
}
