// Browsers that run as they do for a user. Playwright keeps all tabs of Chromium visible, so that none
// can be frozen, and it cannot drive Firefox ESR. This speaks the DevTools protocol and WebDriver BiDi.

import { once } from 'node:events'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { expect } from 'vitest'
import { WebSocket } from 'ws'

type Send = (method: string, params?: object, sessionId?: string) => Promise<Record<string, never>>

export interface PlainTab {
  /** Resolves with the value of an expression or of its promise, which has to be a primitive. */
  evaluate(expression: string): Promise<unknown>
  /** Waits until an expression is true. It may throw meanwhile, as while the page loads. */
  until(expression: string): Promise<void>
  /** Sends a command of the DevTools protocol. */
  send(method: string, params: object): Promise<unknown>
}

export interface PlainBrowser extends AsyncDisposable {
  open(url: string): Promise<PlainTab>
}

export async function launchPlainBrowser(program: string): Promise<PlainBrowser> {
  const isFirefox = program.includes('firefox')
  const profile = makeDirectory('profile')
  const own = isFirefox
    ? ['--profile', profile]
    : ['--no-sandbox', '--disable-gpu', `--user-data-dir=${profile}`]
  const command = [program, '--headless', '--remote-debugging-port=0', ...own]
  const child = new Subprocess(command, { group: true })
  const [address] = await child.waitForOutput(/ws:\S+(?=\s)/, 'stderr')
  const send = await connect(isFirefox ? `${address}/session` : address)
  if (isFirefox) await send('session.new', { capabilities: {} })
  return {
    async open(url) {
      const tab = await (isFirefox ? openByBidi(send, url) : openByDevTools(send, url))
      const until = async (expression: string): Promise<void> => {
        await expect
          .poll(() => tab.evaluate(`!!(${expression})`), { message: expression })
          .toBe(true)
      }
      return { ...tab, until }
    },
    async [Symbol.asyncDispose]() {
      await child.kill()
      await child.closed
      removeDirectory(profile)
    },
  }
}

async function openByBidi(send: Send, url: string): Promise<Omit<PlainTab, 'until'>> {
  const { context } = await send('browsingContext.create', { type: 'tab' })
  await send('browsingContext.navigate', { context, url })
  const evaluate = async (expression: string): Promise<unknown> =>
    valueOf(await send('script.evaluate', { expression, target: { context }, awaitPromise: true }))
  return { evaluate, send }
}

async function openByDevTools(send: Send, url: string): Promise<Omit<PlainTab, 'until'>> {
  const { targetId } = await send('Target.createTarget', { url })
  const { sessionId } = await send('Target.attachToTarget', { targetId, flatten: true })
  const evaluate = async (expression: string): Promise<unknown> =>
    valueOf(await send('Runtime.evaluate', { expression, awaitPromise: true }, sessionId))
  return { evaluate, send: (method, params) => send(method, params, sessionId) }
}

function valueOf({ result, exceptionDetails }: Record<string, { value: unknown }>): unknown {
  if (exceptionDetails) throw new Error(JSON.stringify(exceptionDetails))
  return result!.value
}

async function connect(url: string): Promise<Send> {
  const socket = new WebSocket(url).on('error', () => undefined)
  await once(socket, 'open')
  let lastId = 0
  return (method, params = {}, sessionId) =>
    new Promise((resolve, reject) => {
      const id = ++lastId
      const onMessage = (data: Buffer): void => {
        const answer = JSON.parse(data.toString()) as { id?: number; result?: never }
        if (answer.id !== id) return
        socket.off('message', onMessage)
        if (answer.result) resolve(answer.result)
        else reject(new Error(data.toString()))
      }
      socket.on('message', onMessage).send(JSON.stringify({ id, method, params, sessionId }))
    })
}
