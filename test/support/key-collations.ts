// Tables whose primary key compares text differently than its columns do, and random writes to them.

import { type Random, randomInteger } from '@quorumlite/runtime'

const SHAPES = [
  '(k text collate nocase, u, v, primary key (k collate binary))',
  '(k text collate nocase, u, v, primary key (k collate binary)) without rowid',
  '(k text collate rtrim, u, v unique, constraint id primary key (k collate nocase desc))',
  '(k collate nocase, u text collate rtrim, v, primary key (u collate binary, k collate rtrim)) without rowid',
  '(k text, u, v, primary key (k collate nocase, u)) without rowid',
]
const TEXTS = ["'abc'", "'ABC'", "'Abc'", "'abc '", "'ABC  '"]

export const COLLATED_TABLES = SHAPES.map((_, i) => `t${i}`)
export const COLLATED_SCHEMA = SHAPES.map((shape, i) => `create table t${i} ${shape}`).join(';')

/** Returns a script that writes to each table. Its conditions tell all of the keys apart. */
export function randomCollatedWrites(random: Random): string {
  const pick = (from: readonly string[]): string => from[randomInteger(random, 0, from.length - 1)]!
  const write = (table: string): string => {
    const [where, v] = [`where k = ${pick(TEXTS)} collate binary`, pick(['1', '1', '2', 'null'])]
    const insert = `insert or ignore into ${table} values (${pick(TEXTS)}, ${pick(TEXTS)}, ${v})`
    return pick([
      insert,
      insert,
      `update or ignore ${table} set v = ${v} ${where}`,
      `update or ignore ${table} set k = ${pick(TEXTS)} ${where}`,
      `delete from ${table} ${where}`,
    ])
  }
  return COLLATED_TABLES.map(write).join(';')
}
