// When the program stays on its machine, and when it goes to another one. The tests share a cluster.
//
// @module-tag linux

import { type Cluster, clusterOf } from '@quorumlite/cluster'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { Clients } from './support/clients.ts'
import { CAN_RUN, Deployment } from './support/deployment.ts'
import type { Machine } from './support/machine.ts'

describe.runIf(CAN_RUN)('three machines', () => {
  let deployment: Deployment
  let cluster: Cluster
  let primary: Machine
  let second: Machine
  let third: Machine

  beforeAll(async () => {
    deployment = await Deployment.prepare(3)
  })
  beforeEach(async () => {
    deployment.showLogsOnFailure()
    for (const machine of deployment.machines) if (machine.isRunning) await machine.cut([])
    ;[primary, second, third] = await deployment.start()
    cluster ??= clusterOf(await deployment.connect())
  })
  afterAll(() => deployment.close())

  test.each(['SIGKILL', 'SIGSTOP', 'SIGTERM'] as const)(
    'a transfer, and %s for a leader that is not the primary, fail no request and restart nothing',
    async (signal) => {
      const programs = [primary.programIds, third.programIds]
      using clients = new Clients([primary, third])
      await clients.progress()
      await cluster.transferLeadership(second.name)
      await clients.progress()
      second.signal(signal)
      if (signal !== 'SIGSTOP') await second.exited
      await clients.progress().finally(() => second.resume())
      await clients.verify(third)
      expect(clients.failures).toEqual([])
      expect([primary.programIds, third.programIds]).toEqual(programs)
    },
  )

  test('a move and a graceful shutdown fail no request, and a machine that returns is a secondary', async () => {
    using clients = new Clients([primary, third])
    await deployment.program('move', second.name)
    await clients.progress()
    expect(await second.stop()).toBe(0)
    const [successor] = await deployment.settled()
    const programs = successor.programIds
    await deployment.start()
    await clients.verify(second)
    expect(clients.failures).toEqual([])
    expect([successor.programIds, second.programIds]).toEqual([programs, []])
    expect(second.log).not.toContain('set-aside')
  })

  test('a successor applies everything up to its claim', async () => {
    await second.stop()
    await second.start({ scenario: 'lags until its claim' }).logs('this machine is a secondary')
    await primary.request('/append/-1/1')
    await deployment.program('move', second.name)
    expect(await second.request('/list/-1')).toBe('1')
  })

  test.each([
    ['read', -2, '/list/-2'],
    ['write', -3, '/append/-3/2'],
  ])('a primary that is cut off answers no %s, and kills its program', async (kind, list, path) => {
    await primary.cut(deployment.portsOf('node', 'forward'))
    await second.request(`/append/${list}/1`)
    const answer = primary.request(path).catch(() => undefined)
    await expect.poll(() => primary.signalProgram(0)).toBe(false)
    expect.soft(await primary.metric('serving')).toBe(0)
    await primary.cut([])
    // A request that has come after the kill waits, and gets the answer of the successor.
    const text = await answer
    if (kind === 'read') expect(text).toBeOneOf([undefined, '1'])
    else expect(await second.request(`/list/${list}`)).toBe(text === undefined ? '1' : '1,2')
  })

  test('a primary whose node is cut off is replaced, although its gate still answers', async () => {
    await primary.cut(deployment.portsOf('node'))
    using clients = new Clients([second, third])
    await clients.verify(second)
  })

  test('a primary that reaches a majority stays, although its gate is cut off', async () => {
    const programs = deployment.machines.map(({ programIds }) => programIds)
    const { length } = second.log
    await primary.cut(deployment.portsOf('forward'))
    const waiting = second.request('/check')
    await expect.poll(() => second.log.slice(length)).toContain('the primary cannot be reached')
    await primary.cut([])
    expect(await waiting).toBe('ok')
    expect(deployment.machines.map(({ programIds }) => programIds)).toEqual(programs)
  })

  test('a program that crashes is restarted, and then tried on another machine', async () => {
    await second.stop()
    await second.start({ env: { IS_BROKEN: '1' } }).logs('this machine is a secondary')
    await deployment.untilEligible(second.name)
    const move = await deployment.command(['program', 'move', second.name])
    expect(move.code).not.toBe(0)
    expect(move.err).toContain('the program terminated with exit code 3')
    expect(await second.request('/check')).toBe('ok')
    expect(second.programIds).toHaveLength(3)
    await second.stop()
  })

  test.each([0, 600])(
    'all stop at once, with the primary %d ms late, and start again',
    async (lateMs) => {
      const { machines } = deployment
      await third.request(`/append/${-4 - lateMs}/1`)
      primary.freeze()
      setTimeout(() => primary.resume(), lateMs)
      expect(await Promise.all(machines.map((machine) => machine.stop()))).toEqual([0, 0, 0])
      await deployment.start()
      expect(await third.request(`/list/${-4 - lateMs}`)).toBe('1')
      for (const { log } of machines) expect(log).not.toContain('set-aside')
    },
  )
})
