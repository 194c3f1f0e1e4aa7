import assert from 'node:assert/strict'
import type { Survivor } from '@quorumlite/node'
import type { LogPosition } from '@quorumlite/wire'

/** How far a node has applied a timeline, whose id is hexadecimal. */
export interface Progress {
  readonly timeline: string
  readonly index: number
}

export interface Write extends Progress {
  readonly value: number
}

export function toProgress({ timelineId, index }: Omit<LogPosition, 'group'>): Progress {
  return { timeline: Buffer.from(timelineId).toString('hex'), index }
}

/** The acknowledged writes, and which of them each timeline has to contain. */
export class Ledger {
  readonly #writes: Write[] = []
  /** The values with which each recovered timeline has begun. */
  readonly #inherited = new Map<string, ReadonlySet<number>>()

  get values(): number[] {
    return this.#writes.map(({ value }) => value)
  }

  acknowledge(value: number, position: LogPosition): void {
    this.#writes.push({ value, ...toProgress(position) })
  }

  /** The acknowledged values of a node. */
  valuesAt({ timeline, index }: Progress): number[] {
    const inherited = this.#inherited.get(timeline)
    return this.#writes
      .filter((write) =>
        write.timeline === timeline ? write.index <= index : inherited?.has(write.value),
      )
      .map(({ value }) => value)
  }

  valuesOf(timeline: string): number[] {
    return this.valuesAt({ timeline, index: Infinity })
  }

  /**
   * Checks the content with which a recovered node has begun to serve. Returns whether it lacks a
   * write of its old timeline.
   *
   * @param announced what `recover` has said about the directory
   * @param withinReach the values of the nodes that it could reach during its whole start
   */
  beginTimeline(
    timeline: string,
    values: readonly number[],
    announced: Survivor,
    withinReach: readonly number[],
  ): boolean {
    const content = new Set(values)
    this.#inherited.set(timeline, content)
    const lacking = (expected: readonly number[]): number[] =>
      expected.filter((value) => !content.has(value))
    assert.deepEqual(lacking(withinReach), [], 'a recovery has lost writes that were within reach')
    const promised = this.valuesAt({ timeline: announced.timelineId, index: announced.commitIndex })
    assert.deepEqual(lacking(promised), [], 'a recovery has lost writes without saying so')
    return lacking(this.valuesOf(announced.timelineId)).length > 0
  }
}
