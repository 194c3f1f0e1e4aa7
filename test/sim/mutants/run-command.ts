// Mutants in `quorumlite run`. `npm run sim -- --mutants --only /run/` tries them all.
// A test that starts supervisors as processes needs `mutantsOfProcessTests`.

import { type Mutant, mutantsOfProcessTests, mutantsOfTests } from './mutant.ts'

const LOCAL_COPY = 'run/src/supervisor/local-copy.ts'
const WATCHER = 'run/src/directory/change-watcher.ts'
const WAL_CURSOR = 'run/src/directory/wal-cursor.ts'
const WRITER = 'run/src/store/snapshot-writer.ts'

export const RUN_COMMAND_MUTANTS: readonly Mutant[] = [
  ...mutantsOfTests('test/integration/run/snapshots/store.test.ts', {
    'commits and confirms nothing after another claim': {
      'the commit of a snapshot is not fenced': [WRITER, '[fence, ...statements]', 'statements'],
      'a snapshot without changes does not confirm the primary': [
        WRITER,
        'await this.#assertPrimary()',
        '',
      ],
    },
    'does not store default attributes': {
      'a former secondary of release 0.6 stores its default mode': [
        WRITER,
        'isUnknown ? null : root',
        'root',
      ],
    },
    'shows nothing of what was sent ahead': {
      'blocks that are sent ahead are published': [
        WRITER,
        'this.#send(this.#published,',
        'this.#send(this.#lastId,',
      ],
      'a successor keeps unpublished blocks': [WRITER, 'await writer.#dropUnpublished()', ''],
      'unpublished blocks supersede published ones': [
        WRITER,
        'Math.min(this.#published,',
        'Math.min(this.#written,',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/run/snapshots/changes.test.ts', {
    'is one instant, although the pause has no effect': {
      'a snapshot trusts the pause': [
        'run/src/directory/snapshotter.ts',
        'changed.size === 0',
        'changed.size === 0 || isPaused',
      ],
    },
    'has a change whose event is still queued': {
      'a snapshot does not wait for queued events': [
        WATCHER,
        'await nextTurn(systemClock)\n  await',
        'await',
      ],
    },
    'has a write through a temporary link': {
      'a write through a name that is gone is ignored': [WATCHER, 'this.#markUnlinkedWrites()', ''],
    },
    'has writes through an unlinked name': {
      'a file without its original name is no longer watched': [
        WATCHER,
        '!this.#knownUnlinked.has(inode)',
        'inode',
      ],
    },
    'a WAL': {
      'the last commit of a WAL counts as settled': [
        WAL_CURSOR,
        'lastCommit = { end',
        'this.#settled = lastCommit = { end',
      ],
      'stale frames of a WAL count as commits': [
        WAL_CURSOR,
        'checksum && continues(checksum, frame)',
        'checksum',
      ],
    },
    'has the changes that an overflow of inotify has hidden': {
      'an overflow of inotify goes unnoticed': [WATCHER, 'this.#eventCount++\n      if', 'if'],
    },
    'finds a write through a hard link outside': {
      'the scrubber does not mend what it finds': [
        'run/src/directory/scrub.ts',
        '}\n  snapshotter.suspect(path)',
        '}',
      ],
    },
  }),
  ...mutantsOfProcessTests('test/integration/run/supervisors/primary-election.test.ts', {
    'a primary that is cut off answers no': {
      'output does not wait for its snapshot': [
        'run/src/supervisor/program-run.ts',
        'this.#confirmOutput(program)',
        'Promise.resolve()',
      ],
      'the answer to a read needs no majority': [WRITER, 'await this.#assertPrimary()', ''],
    },
    'a successor applies everything up to its claim': {
      'a successor starts with the files that it has': [
        ['run/src/supervisor/primary-term.ts', 'await this.#copy.update(signal)', ''],
        ['run/src/supervisor/primary-term.ts', 'this.#copy.isAt(this.#claimed) && ', ''],
      ],
    },
  }),
  ...mutantsOfProcessTests('test/integration/run/supervisors/files.test.ts', {
    'is verified after a crash': {
      'a file of the right size is trusted after a crash': [
        'run/src/directory/restore.ts',
        'file.id = stored.fileId',
        `file.id = stored.fileId
        if (stored.size === tree.entries.get(path)?.size)
          snapshot.blocks.get(file.id)?.forEach(({ hash }, number) => (file.hashes[number] = hash))`,
      ],
      'files that differ are not quarantined': [
        LOCAL_COPY,
        'planQuarantine(tree, differing,',
        'planQuarantine(tree, [],',
      ],
    },
    'also after a restore that was cut off': {
      'a restore that was cut off counts as complete': [
        LOCAL_COPY,
        'await withMode(tree, snapshot, () => restoreSnapshot(',
        'if (tree.entries.size === 0 || differing.length === 0) await withMode(tree, snapshot, () => restoreSnapshot(',
      ],
    },
    'is restored if its volume goes': {
      'a missing volume counts as the removal of all files': [
        'run/src/directory/tree.ts',
        'of this.#volumes)',
        'of [])',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/run/snapshots/restore.test.ts', {
    'excluded files that cannot be moved': {
      'a failed move of excluded files leaves its directories': [
        'run/src/directory/quarantine.ts',
        'await removeIfEmpty(Buffer.from(destination.directory))',
        '',
      ],
    },
  }),
  ...mutantsOfProcessTests('test/integration/run/supervisors/invariants.test.ts', {
    "do not fit on a secondary's only disk": {
      "a secondary fills its node's disk": [LOCAL_COPY, 'if (endangersNode)', 'if (false)'],
    },
    'archived files from a newer version': {
      'an old version is allowed to run on newer files': [
        'run/src/operations/restore-directory.ts',
        'isOlder(appVersion, writtenBy) && !force',
        'false',
      ],
      'a restore from the archive forgets the version of the files': [
        'run/src/operations/restore-directory.ts',
        'newerOf(present.appVersion, writtenBy)',
        'newerOf(present.appVersion, undefined)',
      ],
    },
  }),
]
