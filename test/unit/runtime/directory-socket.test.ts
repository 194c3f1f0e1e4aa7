import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { connectInDirectory, listenInDirectory } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { attack, socketNamesOf } from '../../support/other-user.ts'

test(
  'one of many simultaneous listeners gets the socket, also while an impostor has its name',
  { tags: ['linux'] },
  async () => {
    const directory = directoryForTest('socket')
    const listen = () => listenInDirectory(directory, 'test', (socket) => socket.end('holder'))
    for (let round = 0; round < 4; round++) {
      expect(await connectInDirectory(directory, 'test')).toBeUndefined()
      const results = await Promise.all(Array.from({ length: 8 }, listen))
      expect(results.filter((it) => it === 'taken')).toHaveLength(7)
      expect(readdirSync(directory)).toHaveLength(1)
      const socket = await connectInDirectory(directory, 'test')
      expect(socket && String(await once(socket, 'data'))).toBe('holder')
      const names = socketNamesOf(directory)
      for (const each of results) if (typeof each === 'object') each.close()
      if (round === 0) await attack('listen', names)
    }
  },
)
