// A random table `item`, and random edits of it. Its rows refer to `owner`, and `part` refers to them.
// A column has a `name`, a `type` (text or integer), and may be `required`, `unique`, `indexed`, or
// have a `fallback` as its default.

import { createSeededRandom } from '@quorumlite/runtime'

export function drawCase(seed) {
  const random = createSeededRandom(seed)
  const oneOf = (...choices) => choices[Math.floor(random.next() * choices.length)]
  const sometimes = () => oneOf(true, false, false)
  const columns = ['a', 'b', 'c'].map((name) => ({
    name,
    type: oneOf('text', 'integer'),
    required: sometimes(),
    unique: sometimes(),
    indexed: sometimes(),
    fallback: sometimes() ? 7 : undefined,
  }))
  // These are made with plain SQL, so no tool knows them. They use only the column `body`.
  const extras = { trigger: sometimes(), uniqueIndex: sometimes(), search: sometimes() }
  const versions = [columns]
  const edits = ['d', 'e'].map((newName) => {
    const before = versions.at(-1)
    const old = oneOf(...before)
    const changed = (kind, change) => ({ kind, old, next: { ...old, ...change } })
    const edit = oneOf(
      { kind: 'add', next: { name: newName, type: 'text', required: sometimes(), fallback: 7 } },
      { kind: 'drop', old },
      changed('rename', { name: newName }),
      changed('change', { required: !old.required }),
      changed('change', { fallback: old.fallback ? undefined : 8 }),
      changed('change', { type: old.type === 'text' ? 'integer' : 'text' }),
      // The rows have the same value in a column that was added.
      old.name > 'c' && !old.unique
        ? { kind: 'drop', old }
        : changed('unique', { unique: !old.unique }),
    )
    const kept = before.flatMap((it) => (it === edit.old ? (edit.next ?? []) : it))
    versions.push(edit.old ? kept : [...kept, edit.next])
    return { ...edit, before, after: versions.at(-1) }
  })
  return { columns, extras, edits }
}

export const defaultOf = ({ type, fallback }) =>
  fallback === undefined || type === 'integer' ? fallback : String(fallback)

export const EXTRAS = {
  trigger: 'create trigger noted after insert on item begin insert into log values (new.body); end',
  uniqueIndex: 'create unique index one_body on item (body)',
  search: `create virtual table search using fts5 (body, content = item, content_rowid = id);
    insert into search (search) values ('rebuild')`,
}

export const ROWS = `create table log (entry); insert into owner (id) values (1), (2);
  insert into item (id, owner_id, body, a, b, c) values
    (2, 1, 'two', 12, 22, 32), (4, 2, 'four', 14, 24, 34), (9, 2, 'nine', 19, 29, 39);
  insert into part (id, item_id) values (1, 2), (2, 4); delete from item where id = 9`
