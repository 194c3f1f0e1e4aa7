import { DISCOVERY_PROTOCOL, type Transport } from '@quorumlite/transport'
import { expect, test } from 'vitest'
import { ListedCluster } from '../../support/listed-cluster.ts'

test('an idle member asks only addresses that are new, or whose connection is', async () => {
  let asked: string[] = []
  const onTransport = (machine: number, transport: Transport): void => {
    const open = transport.open.bind(transport)
    transport.open = (address, protocol, options) => {
      if (machine === 0 && protocol === DISCOVERY_PROTOCOL) asked.push(address)
      return open(address, protocol, options)
    }
  }
  const observer = { onTransport, onStorage: () => undefined, onNode: () => undefined }
  const cluster = new ListedCluster({ seed: 1, observer })
  const { clock, network, machines } = cluster.inline
  const askedInOneSurvey = async (): Promise<string[]> => {
    asked = []
    await clock.advance(31_000)
    return [...new Set(asked)]
  }
  await cluster.startAll()
  expect(await askedInOneSurvey()).not.toEqual([])
  expect(await askedInOneSurvey()).toEqual([])

  network.resetConnections(machines[0]!.peerId, machines[1]!.peerId)
  expect(await askedInOneSurvey()).toContain('/memory/host-1')
  expect(await askedInOneSurvey()).toEqual([])

  network.setName('db-2', ['host-2', 'host-9'])
  expect(await askedInOneSurvey()).toContain('/memory/host-9')
  await cluster.inline.close()
})
