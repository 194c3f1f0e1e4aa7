// The core of `quorumlite run`, for each change. Most other files of this directory run nightly.
//
// @module-tag linux

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterOf } from '@quorumlite/cluster'
import { expect, test } from 'vitest'
import { Clients } from './support/clients.ts'
import { CAN_RUN, Deployment } from './support/deployment.ts'
import { createFiles, hashFiles, query, readQuarantined } from './support/files.ts'

test.runIf(CAN_RUN)(
  'an imported directory survives an election, a move and the kill of the primary, with a linearizable history',
  async () => {
    const deployment = await Deployment.forTest(3, { env: { DRIVER: '' } })
    const { directory } = deployment.machines[1]
    createFiles(directory)
    const uploads = hashFiles(join(directory, 'uploads'))
    const [first, second, third] = await deployment.start()
    await first.request('/append/0/2')
    await third.request('/append/0/3')

    using clients = new Clients([first, third])
    const cluster = clusterOf(await deployment.connect())
    const programIds = first.programIds
    // At least one of the transfers is an election, and the last one is not won by the primary.
    for (const { name } of [third, second]) {
      await cluster.transferLeadership(name)
      await clients.progress()
    }
    expect(clients.failures).toEqual([])
    expect(deployment.machines.flatMap((machine) => machine.programIds)).toEqual(programIds)

    expect(await deployment.program('move', second.name)).toContain(`(${second.name})`)
    expect(first.signalProgram(0)).toBe(false)
    await first.request('/append/0/4')
    await second.kill()
    expect(await third.request('/list/0')).toBe('1,2,3,4')
    await clients.verify(third)

    const exported = deployment.path('exported')
    await deployment.program('export', exported)
    expect(
      query(exported, 'pragma integrity_check; select sum(value) from item where list = 0'),
    ).toBe('ok\n10')
    for (const copy of [exported, first.directory, third.directory])
      expect(hashFiles(join(copy, 'uploads'))).toEqual(uploads)
  },
)

test.runIf(CAN_RUN)(
  'an import is completed after a kill, and a file that the cluster lacks is quarantined',
  async () => {
    const deployment = await Deployment.forTest(1, { env: { DRIVER: '' } })
    const [machine] = deployment.machines
    const { directory } = machine
    createFiles(directory)
    const files = hashFiles(directory)
    expect(await machine.start({ scenario: 'dies with some blocks sent' }).exited).toBe('SIGKILL')
    expect(hashFiles(directory)).toEqual(files)
    await machine.start().serves()
    await machine.request('/append/0/2')

    await machine.kill()
    writeFileSync(join(directory, 'uploads/late'), 'not acknowledged')
    await machine.start().serves()
    expect(await machine.request('/list/0')).toBe('1,2')
    expect(hashFiles(join(directory, 'uploads'))).toEqual({ photo: files['uploads/photo'] })
    expect(readQuarantined(machine, 'late')).toEqual(['not acknowledged'])
  },
)
