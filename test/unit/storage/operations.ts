// Operations for crash tests, each with its expected result.

import assert from 'node:assert/strict'

import type { PageWrite } from '@quorumlite/pages'
import type { Entry } from '@quorumlite/raft'
import type { CheckpointWriter, NodeStorage, PinnedCheckpoint } from '@quorumlite/storage'

import {
  type Model,
  type Operation,
  type Pages,
  entry,
  lastIndexOf,
  lastTermOf,
  pageKey,
  pagesIn,
  pageWrite,
  termAt,
} from './model.ts'

/** Undefined deletes a page. */
export type Changes = ReadonlyMap<string, number | undefined>

const writers = new WeakMap<NodeStorage, CheckpointWriter>()
const pins = new WeakMap<NodeStorage, PinnedCheckpoint[]>()

function changed(pages: Pages, changes: Changes): Pages {
  const result = new Map(pages)
  for (const [key, fill] of changes) {
    if (fill === undefined) result.delete(key)
    else result.set(key, fill)
  }
  return result
}

function writesOf(changes: Changes): PageWrite[] {
  return [...changes].map(([key, fill]) => pageWrite(key, fill))
}

/** Appends after `from - 1`, and replaces later entries. */
export function append(model: Model, from: number, count: number, salt: number): Operation {
  const conflicts = from <= lastIndexOf(model)
  const term = conflicts ? lastTermOf(model) + 1 : Math.max(1, lastTermOf(model))
  const entries: Entry[] = []
  for (let i = 0; i < count; i++) entries.push(entry(from + i, term, salt))
  const known = model.hardState
  const hardState =
    term > known.term ? { term, vote: 1 + (salt % 3), commit: known.commit } : { ...known }
  const kept = model.entries.slice(0, from - model.compactedIndex - 1)
  return {
    name: `append ${from}..${from + count - 1} of term ${term}`,
    run: (storage) => storage.replica.append({ hardState, entries }),
    after: { ...model, hardState, durableCommit: hardState.commit, entries: [...kept, ...entries] },
  }
}

export function vote(model: Model, candidate: number): Operation {
  const hardState = {
    term: model.hardState.term + 1,
    vote: candidate,
    commit: model.hardState.commit,
  }
  return {
    name: `vote for ${candidate} in term ${hardState.term}`,
    run: (storage) => storage.replica.append({ hardState }),
    after: { ...model, hardState, durableCommit: hardState.commit },
  }
}

export function commit(model: Model, index: number): Operation {
  const hardState = { ...model.hardState, commit: index }
  return {
    name: `commit ${index}`,
    run: (storage) => storage.replica.append({ hardState }),
    after: { ...model, hardState },
  }
}

/** Cancels an unfinished one. */
export function beginCheckpoint(model: Model, index: number): Operation {
  return {
    name: `begin a checkpoint at ${index}`,
    async run(storage) {
      writers.get(storage)?.[Symbol.dispose]()
      writers.set(storage, storage.replica.beginCheckpoint(index))
    },
    after: { ...model, unfinished: { index, pages: model.pages } },
  }
}

export function writePages(model: Model, changes: Changes): Operation {
  const { index, pages } = model.unfinished!
  return {
    name: `write ${changes.size} pages`,
    run: (storage) => writers.get(storage)!.write(writesOf(changes)),
    after: { ...model, unfinished: { index, pages: changed(pages, changes) } },
  }
}

/** Replaces the database with a clone of `source`, or drops it. */
export function replaceDatabase(model: Model, database: number, source?: number): Operation {
  const { index, pages: before } = model.unfinished!
  const pages = new Map([...before].filter(([key]) => !key.startsWith(`${database}/`)))
  for (const [key, fill] of before) {
    const [id, pgno] = key.split('/').map(Number)
    if (id === source) pages.set(pageKey(database, pgno!), fill)
  }
  return {
    name: `replace database ${database} with ${source ?? 'nothing'}`,
    run: (storage) =>
      writers.get(storage)!.write([{ database, pgno: 1, throughPgno: Infinity, source }]),
    after: { ...model, unfinished: { index, pages } },
  }
}

export function finishCheckpoint(model: Model, salt: number): Operation {
  const { index, pages } = model.unfinished!
  const checkpoint = { index, term: termAt(model, index), state: `state ${index} ${salt}` }
  const suspended = model.suspended && model.suspended.index >= index ? model.suspended : undefined
  const durableCommit = model.hardState.commit
  return {
    name: `finish the checkpoint at ${index}`,
    async run(storage) {
      using writer = writers.get(storage)!
      await writer.finish(encoded(checkpoint))
    },
    after: { ...model, checkpoint, pages, unfinished: undefined, suspended, durableCommit },
  }
}

export function pin(model: Model): Operation {
  return {
    name: 'pin the checkpoint',
    async run(storage) {
      pins.set(storage, [...(pins.get(storage) ?? []), storage.replica.pinCheckpoint()!])
    },
    after: { ...model, pinned: [...model.pinned, model.pages] },
  }
}

export function unpin(model: Model): Operation {
  return {
    name: 'read the oldest pinned checkpoint, and release it',
    async run(storage) {
      using pinned = pins.get(storage)!.shift()!
      assert.deepEqual(await pagesIn(pinned), model.pinned[0])
    },
    after: { ...model, pinned: model.pinned.slice(1) },
  }
}

export function collect(model: Model, steps: number): Operation {
  return {
    name: `collect garbage for ${steps} steps`,
    async run(storage) {
      const group = storage.replica
      group.requestCollection()
      for (let left = steps; left > 0 && (await group.collectGarbage()); left--);
      if (storage.failed) throw storage.failed
    },
    after: model,
  }
}

export function compact(model: Model, through: number): Operation {
  const after =
    through <= model.compactedIndex
      ? model
      : {
          ...model,
          compactedIndex: through,
          compactedTerm: termAt(model, through),
          entries: model.entries.slice(through - model.compactedIndex),
        }
  return {
    name: `compact through ${through}`,
    run: (storage) => storage.replica.compact(through),
    after,
  }
}

export function install(model: Model, index: number, term: number, salt: number): Operation {
  const pages = new Map([1, 2, 3, 4].map((pgno) => [pageKey(1 + (salt % 2), pgno), salt % 256]))
  const hardState = {
    term: Math.max(model.hardState.term, term),
    vote: term > model.hardState.term ? 0 : model.hardState.vote,
    commit: index,
  }
  const checkpoint = { index, term, state: `snapshot ${index}` }
  return {
    name: `install a snapshot at ${index}`,
    async run(storage) {
      const staging = await storage.replica.beginInstall()
      const writes = [...pages].map(([key, fill]) => pageWrite(key, fill))
      await staging.putPages(writes.slice(0, 2))
      await staging.putPages(writes.slice(2))
      await staging.finish(encoded(checkpoint), hardState)
      writers.get(storage)?.[Symbol.dispose]()
    },
    between: { ...model, suspended: undefined },
    after: {
      hardState,
      durableCommit: index,
      compactedIndex: index,
      compactedTerm: term,
      entries: [],
      checkpoint,
      pages,
      unfinished: undefined,
      pinned: model.pinned,
      suspended: undefined,
    },
  }
}

/**
 * Installs a snapshot of changed pages in two steps, as if the second one came from another node.
 */
export function installChanges(
  model: Model,
  index: number,
  term: number,
  changes: Changes,
): Operation {
  const whole = install(model, index, term, 0)
  const pages = changed(model.pages, changes)
  const entries = model.entries.filter((entry) => entry.index > index)
  const keepsLog = index <= lastIndexOf(model) && termAt(model, index) === term
  return {
    name: `install the changes of a snapshot at ${index}`,
    async run(storage) {
      const group = storage.replica
      const staging = await group.beginInstall({ merge: true })
      const writes = writesOf(changes)
      const half = Math.ceil(writes.length / 2)
      await staging.putPages(writes.slice(0, half), {
        through: writes[half - 1] as (typeof writes)[number],
        index: index - 1,
      })
      await staging.putPages(writes.slice(half), {
        through: writes.at(-1) as (typeof writes)[number],
        index,
      })
      const { checkpoint } = whole.after
      if (!checkpoint) throw new Error('an install has a checkpoint')
      await staging.finish(encoded(checkpoint), whole.after.hardState)
    },
    after: { ...whole.after, entries: keepsLog ? entries : [], pages },
  }
}

/** Continues the suspended snapshot or begins one, and suspends it. */
export function suspendInstall(model: Model, index: number, changes: Changes): Operation {
  const merge = model.checkpoint !== undefined
  const pages = changed(model.suspended?.pages ?? model.pages, changes)
  return {
    name: `stage a snapshot at ${index} and suspend it`,
    async run(storage) {
      const group = storage.replica
      const staging = (await group.resumeInstall()) ?? (await group.beginInstall({ merge }))
      await staging.putPages(writesOf(changes), { through: { database: 9, pgno: 1 }, index })
      await staging.suspend()
      if (storage.failed) throw storage.failed
    },
    after: { ...model, suspended: { index, pages } },
  }
}

export function installSuspended(model: Model, index: number, term: number): Operation {
  const { after } = install(model, index, term, 0)
  return {
    name: `install the suspended snapshot at ${index}`,
    async run(storage) {
      const staging = await storage.replica.resumeInstall()
      await staging!.finish(encoded(after.checkpoint!), after.hardState)
      writers.get(storage)?.[Symbol.dispose]()
    },
    after: { ...after, pages: model.suspended!.pages },
  }
}

export function abandonInstall(model: Model, salt: number): Operation {
  return {
    name: 'stage a snapshot and abort it',
    async run(storage) {
      const staging = await storage.replica.beginInstall()
      await staging.putPages([pageWrite(pageKey(7, 1), salt % 256), pageWrite(pageKey(7, 2), 1)])
      await staging.abort()
    },
    after: { ...model, suspended: undefined },
  }
}

function encoded(checkpoint: { index: number; term: number; state: string }): {
  index: number
  term: number
  confState: typeof CONF_STATE
  state: Uint8Array
} {
  return { ...checkpoint, confState: CONF_STATE, state: new TextEncoder().encode(checkpoint.state) }
}

const CONF_STATE = {
  voters: [1],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
}
