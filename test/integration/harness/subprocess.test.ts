import { existsSync } from 'node:fs'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { expect, test } from 'vitest'
import { ROOT } from '../../architecture/sources.ts'

const IDLE = 'setInterval(() => {}, 1000)'

test('output is captured by stream, and read by line or by pattern', async () => {
  const script = `process.stdout.write('one\\ntw'); process.stdin.on('data', () => {
    console.log('o'); console.error('port 80'); process.exitCode = 3; process.stdin.destroy() })`
  await using child = Subprocess.node(['-e', script], { stdin: true })
  expect(await child.nextLine()).toBe('one')
  child.stdin.write('\n')
  expect(await child.nextLine()).toBe('two')
  expect((await child.waitForOutput(/port (\d+)\n/))[1]).toBe('80')
  expect([await child.closed, child.stdout, child.stderr]).toEqual([3, 'one\ntwo\n', 'port 80\n'])
})

test('every wait fails with the output once the process has exited', async () => {
  const child = Subprocess.node(['-e', 'console.error(6 * 7); process.exit(3)'], { ipc: true })
  const waits = [child.nextLine(), child.waitForOutput(/no/), child.ask('?'), child.succeeded()]
  await Promise.all(waits.map((wait) => expect(wait).rejects.toThrow(/exited with 3.*\n42$/)))
})

test('a program that does not exist is reported, and can be disposed of', async () => {
  await using child = new Subprocess(['quorumlite-no-such-program'])
  await expect(child.succeeded()).rejects.toThrow('ENOENT')
})

test('disposal kills the process', async () => {
  const child = Subprocess.node(['-e', IDLE])
  await child[Symbol.asyncDispose]()
  expect(child.running).toBe(false)
})

test('a frozen process handles a signal only after it resumes', { tags: ['posix'] }, async () => {
  const script = `process.on('SIGTERM', () => process.exit(7)); console.log(); ${IDLE}`
  await using child = Subprocess.node(['-e', script])
  await child.nextLine()
  child.freeze()
  const stateOf = async (): Promise<string> =>
    (await new Subprocess(['ps', '-o', 'state=', '-p', `${child.pid}`]).nextLine()).trim()
  await expect.poll(stateOf).toMatch(/^T/)
  const stopped = child.stop()
  child.resume()
  expect(await stopped).toBe(7)
})

test('killing a group also kills descendants', { tags: ['posix'] }, async () => {
  const child = new Subprocess(['sh', '-c', 'sleep 600 & echo; wait'], { group: true })
  await child.nextLine()
  await child.kill()
  // `sleep` has inherited the pipes, so they close only when it has exited too.
  expect(await child.closed).toBe('SIGKILL')
})

test.each(['exits', 'is killed'])('a child is killed when its parent %s', async (how) => {
  const script = `
    import { removeLeftoversAtExit } from '@quorumlite/harness/leftovers'
    import { Subprocess } from '@quorumlite/harness/subprocess'
    import { makeDirectory } from '@quorumlite/harness/temporary-directory'
    removeLeftoversAtExit()
    Subprocess.node(['-e', '${IDLE}'], { output: 'inherit', group: true })
    process.on('message', () => process.exit())
    console.log(${how === 'exits'} ? makeDirectory('harness') : '')`
  const options = { cwd: ROOT, ipc: true }
  await using parent = Subprocess.node(['--input-type=module', '-e', script], options)
  const directory = await parent.nextLine()
  if (how === 'exits') parent.send('exit')
  else await parent.kill()
  // The child has inherited the parent's pipes, so they close only when both have exited.
  await parent.closed
  expect(existsSync(directory)).toBe(false)
})
