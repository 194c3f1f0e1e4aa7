// The story of examples/offline in Chromium, and behind nginx in Firefox too. With
// QL_PICTURES=docs, it regenerates docs/offline.png.
//
// @module-tag posix

import { spawnSync } from 'node:child_process'
import { chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory } from '@quorumlite/harness/temporary-directory'
import type { Browser } from 'playwright-core'
import { freeAddresses } from 'quorumlite'
import { expect, test } from 'vitest'
import { ROOT } from '../architecture/sources.ts'
import { CHROMIUM, ConsoleTab, launchChromium } from '../browser/console-tab.ts'
import { launchPlainBrowser, type PlainTab } from '../browser/plain-browser.ts'
import { directoryForSuite } from '../support/directories.ts'

const directory = directoryForSuite('offline')

test.runIf(CHROMIUM)('two windows book one seat offline, and one is told why not', async () => {
  await using service = await startService()
  await using browser = await launchChromium()
  await using ann = await ConsoleTab.open(browser, `${service.url}/?user=Ann`)
  await using bob = await ConsoleTab.open(browser, `${service.url}/?user=Bob`)
  for (const tab of [ann, bob]) {
    await tab.see('100 credits')
    await tab.page.getByRole('switch').check()
    await tab.see('Offline, nothing waiting')
    await tab.click('B4, free')
    await tab.see('Offline, 1 change waiting')
    await tab.see('80 credits')
  }
  await bob.click('B5, free')
  await bob.see('60 credits')

  // The page, the worker and SQLite now have to come from the service worker.
  await bob.page.evaluate('navigator.serviceWorker.ready.then(() => {})')
  await bob.page.context().setOffline(true)
  await service.pause(async () => {
    await bob.page.reload()
    await seeSeat(bob, 'B4, not confirmed')
    await bob.see('Offline, 2 changes waiting')
  })
  await bob.page.context().setOffline(false)

  await ann.page.getByRole('switch').uncheck()
  await seeSeat(ann, 'B4, yours')
  await bob.page.getByRole('switch').uncheck()
  await bob.see('Ann booked it first.')
  await seeSeat(bob, 'B4, taken by Ann')
  await seeSeat(bob, 'B5, yours')
  await seeSeat(ann, 'B5, taken by Bob')
  for (const tab of [ann, bob]) {
    await tab.see('Online, all saved')
    await tab.see('80 credits')
  }
  await bob.audit()
  const pictures = process.env['QL_PICTURES']
  if (pictures) await takePicture(browser, [ann, bob], join(pictures, 'offline.png'))

  await bob.page.reload()
  await bob.click('Dismiss')
  await bob.click('B5, yours')
  await seeSeat(ann, 'B5, free')
  await bob.page.reload()
  await bob.see('100 credits')
  expect(await bob.page.getByRole('alert').count()).toBe(0)
})

const FIREFOX = spawnSync('sh', ['-c', 'command -v firefox-esr'], {
  encoding: 'utf8',
}).stdout.trim()
const NGINX_CONFIG = '/etc/nginx/nginx.conf'

test.runIf(CHROMIUM && FIREFOX && existsSync(NGINX_CONFIG)).for([
  ['its default settings', ''],
  ['buffering that the handler cannot turn off', 'proxy_ignore_headers X-Accel-Buffering;'],
])('Chromium and Firefox sync behind nginx with %s', async ([, setting]) => {
  await using service = await startService()
  await using proxy = await startNginx(service.url, setting!)
  await using first = await launchPlainBrowser(CHROMIUM!)
  await using second = await launchPlainBrowser(FIREFOX)
  const ann = await first.open(`${proxy.url}/?user=Ann`)
  const bob = await second.open(`${proxy.url}/?user=Bob`)
  const see = (tab: PlainTab, text: string) =>
    tab.until(`document.body.innerText.includes('${text}')`)
  const seeLabel = (tab: PlainTab, label: string) =>
    tab.until(`document.querySelector('[aria-label="${label}"]')`)
  const click = (tab: PlainTab, id: string) =>
    tab.evaluate(`document.getElementById('${id}').click()`)
  for (const tab of [ann, bob]) await seeLabel(tab, 'B5, free')
  for (const id of ['airplane', 'B4', 'B5']) await click(bob, id)
  await see(bob, 'Offline, 2 changes waiting')
  await bob.evaluate("document.body.innerText = ''; location.reload()")
  await see(bob, 'Offline, 2 changes waiting')
  await click(ann, 'B4')
  await seeLabel(ann, 'B4, yours')
  await click(bob, 'airplane')
  await see(bob, 'Ann booked it first.')
  await seeLabel(ann, 'B5, taken by Bob')
  await click(ann, 'B4')
  await seeLabel(bob, 'B4, free')
  for (const tab of [ann, bob]) await see(tab, 'Online, all saved')
})

/** Runs nginx with the configuration of Debian, except for its paths and its sites. */
async function startNginx(
  upstream: string,
  setting: string,
): Promise<{ url: string } & AsyncDisposable> {
  const [address] = await freeAddresses(1)
  const prefix = makeDirectory('nginx', directory)
  for (const it of [directory, prefix]) chmodSync(it, 0o755)
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (it) => `${it}_temp_path ${prefix}/${it};`,
  )
  const site = `server { listen ${address}; location / { proxy_pass ${upstream}; ${setting} } }`
  const config = readFileSync(NGINX_CONFIG, 'utf8')
    .replaceAll(/\/run|\/var\/log\/nginx/g, prefix)
    .replace(/include \S+modules-enabled.*/, '')
    .replace(/include \S+sites-enabled.*/, paths.join('') + site)
  writeFileSync(join(prefix, 'nginx.conf'), config)
  const args = ['-e', 'stderr', '-c', join(prefix, 'nginx.conf'), '-g', 'daemon off;']
  const child = new Subprocess(['/usr/sbin/nginx', ...args], {
    output: 'inherit',
    killSignal: 'SIGTERM',
  })
  const url = `http://${address}`
  await expect.poll(() => fetch(url).then(({ status }) => status)).toBe(200)
  return {
    url,
    [Symbol.asyncDispose]: () => child.kill(),
  }
}

function seeSeat(tab: ConsoleTab, name: string): Promise<void> {
  return tab.page.getByRole('button', { name }).waitFor()
}

/** Puts the windows side by side. */
async function takePicture(browser: Browser, tabs: ConsoleTab[], path: string): Promise<void> {
  let html = '<body style="display: flex; gap: 16px; margin: 0">'
  for (const { page } of tabs) {
    await page.setViewportSize({ width: 500, height: 560 })
    await page.mouse.move(0, 0)
    const png = await page.screenshot({ style: '.hint { display: none }' })
    html += `<img style="border: 1px solid #cdd2dc; border-radius: 10px" src="data:image/png;base64,${png.toString('base64')}">`
  }
  await using page = await browser.newPage({ viewport: { width: 1020, height: 562 } })
  await page.setContent(html)
  await page.screenshot({ path, omitBackground: true })
}

interface Service extends AsyncDisposable {
  readonly url: string
  /** Stops the processes during `work`, so that no request can be answered. */
  pause(work: () => Promise<void>): Promise<void>
}

async function startService(): Promise<Service> {
  const child = new Subprocess(['npm', 'start', '--silent'], {
    cwd: join(ROOT, 'examples/offline'),
    env: {
      ...process.env,
      NODE_ENV: 'production',
      DATA_DIR: makeDirectory('data', directory),
      PORT: '0',
    },
    output: 'inherit-stderr',
    group: true,
    killSignal: 'SIGTERM',
  })
  return {
    url: /http:[^?]+(?=\/\?)/.exec(await child.nextLine())![0],
    async pause(work) {
      child.freeze()
      await work().finally(() => child.resume())
    },
    async [Symbol.asyncDispose]() {
      await child.kill()
      await child.closed
    },
  }
}
