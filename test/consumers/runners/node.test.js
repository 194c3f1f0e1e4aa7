import { test } from 'node:test'
import { CASES } from './cases.js'

for (const [name, run] of CASES) {
  await test(`${name}, with fake timers`, ({ mock }) => {
    mock.timers.enable()
    return run()
  })

  await test(name, run)
}
