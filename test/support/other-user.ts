// A process that has no access to a directory, and attacks its abstract sockets.

import { readFileSync, statSync } from 'node:fs'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { onTestFinished } from 'vitest'

/** The options of `spawn` for the user nobody. Only root can change the user. */
export const AS_OTHER_USER: { uid?: number; gid?: number } =
  process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : {}

/** The abstract names that belong to these directories now. Every user can list them. */
export function socketNamesOf(...directories: string[]): string[] {
  const ids = directories.map((it) => statSync(it)).map(({ dev, ino }) => `${dev}-${ino}`)
  const name = new RegExp(`(?<=@)quorumlite-(${ids.join('|')})\\b[\\w-]*`, 'g')
  return [...new Set(readFileSync('/proc/net/unix', 'utf8').match(name))]
}

const ATTACKS = {
  /** Listens on the name, and never answers. */
  listen: `await new Promise((done) => net.createServer((it) => it.on('error', () => {})).on('error', done).listen(path, done))`,
  /** Opens more connections than a node accepts, and keeps them open. */
  connect: `for (let open = 0; open < 1400; )
    if (await new Promise((done) => net.connect(path, () => done(true)).on('error', () => done(false)))) open++`,
}

/** Resolves when the attack is in place. It lasts until the test ends. */
export async function attack(kind: keyof typeof ATTACKS, names: readonly string[]): Promise<void> {
  const program = `import net from 'node:net'
    process.on('disconnect', process.exit)
    for (const path of ${JSON.stringify(names.map((name) => `\0${name}`))}) ${ATTACKS[kind]}
    process.send('done')`
  const args = ['--input-type=module', '--eval', program]
  const child = Subprocess.fork(args, { ...AS_OTHER_USER, cwd: '/' })
  onTestFinished(() => child.kill())
  await child.nextMessage()
}
