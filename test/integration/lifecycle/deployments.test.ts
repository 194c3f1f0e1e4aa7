// Real processes are deployed in the usual ways, while each of them writes.

import { join } from 'node:path'
import { freeAddresses, generateSecret } from 'quorumlite'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { type Report, ServiceProcess } from './hosting/service-process.ts'

/** Each step starts so many instances with empty disks, and then stops so many of the oldest. */
const DEPLOYMENTS: Record<string, readonly (readonly [start: number, stop: number])[]> = {
  surge: [
    [1, 1],
    [1, 1],
    [1, 1],
  ],
  'blue/green': [
    [3, 3],
    [3, 3],
  ],
  'three to nine to three': [[6, 6]],
}

test.each(Object.entries(DEPLOYMENTS))(
  '%s fails no call, and loses no write',
  async (name, steps) => {
    const directory = directoryForTest()
    const secret = generateSecret()
    const running: { address: string; service: ServiceProcess }[] = []
    const start = async (count: number): Promise<void> => {
      const addresses = await freeAddresses(count)
      const joinOnly = running.length > 0
      const peers = joinOnly ? running.map(({ address }) => address) : addresses
      const starts = addresses.map(async (address) => {
        const dataDir = join(directory, address.replace(':', '-') + running.length)
        const service = await ServiceProcess.start({
          dataDir,
          peers,
          secret,
          joinOnly,
          listen: [address],
        })
        await service.ask('write')
        return { address, service }
      })
      running.push(...(await Promise.all(starts)))
    }
    const reports: Report[] = []
    await start(3)
    for (const [added, stopped] of steps) {
      await start(added)
      reports.push(
        ...(await Promise.all(running.splice(0, stopped).map(({ service }) => service.close()))),
      )
    }
    const writesOf = async (service: ServiceProcess) =>
      (await service.ask('report')).acknowledged.length
    for (const { service } of running) {
      const before = await writesOf(service)
      await expect.poll(() => writesOf(service)).toBeGreaterThan(before + 5)
      reports.push(await service.ask('report'))
    }
    const stored = new Set(await running[0]!.service.ask('ids'))
    expect(reports.flatMap(({ errors }) => errors)).toEqual([])
    expect(
      reports.flatMap(({ acknowledged }) => acknowledged).filter((id) => !stored.has(id)),
    ).toEqual([])
    const longestMs = Math.round(Math.max(...reports.map((report) => report.longestMs)))
    process.stdout.write(
      `${name}: ${stored.size} writes; the longest write and read took ${longestMs} ms\n`,
    )
  },
)
