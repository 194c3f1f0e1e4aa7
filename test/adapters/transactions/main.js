// Runs the test files that the arguments name, or all of them, on one cluster.

import { closeCluster } from './cluster.js'

const given = process.argv.slice(2)
const all = ['one-rule', 'deadlocks', 'random-programs', 'foreign-keys']
try {
  for (const name of given.length > 0 ? given : all) await import(`./${name}.test.js`)
} finally {
  await closeCluster()
}
