// Runs the test files that the arguments name, or all of them, on one cluster.

import { closeCluster } from './cluster.js'

const given = process.argv.slice(2)
try {
  for (const name of given.length > 0 ? given : ['one-rule', 'deadlocks', 'random-programs'])
    await import(`./${name}.test.js`)
} finally {
  await closeCluster()
}
