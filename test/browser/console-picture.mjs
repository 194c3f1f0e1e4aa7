// Regenerates docs/console.png: `node test/browser/console-picture.mjs`, after a build. It watches
// `quorumlite demo --console` through one failover, which takes a minute. It needs `chromium`.

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { MAIN } from '@quorumlite/harness/command-line'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { chromium } from 'playwright-core'

const root = join(import.meta.dirname, '../..')
const executablePath = execFileSync('which', ['chromium'], { encoding: 'utf8' }).trim()
const browser = await chromium.launch({ executablePath, args: ['--disable-gpu'] })
const page = await browser.newPage({ viewport: { width: 1360, height: 676 }, bypassCSP: true })

const demo = Subprocess.node([MAIN, 'demo', '--console'], { killSignal: 'SIGINT' })
try {
  const [link] = await demo.waitForOutput(/http:\S+#token=\S+(?=\s)/)
  await page.goto(link)
  // The demo prints this when the leader that it has killed is back.
  await demo.waitForOutput(/writes so far/)
  await page.getByText('Healthy', { exact: true }).waitFor()
  // The charts should also show some seconds with all three nodes.
  await page.waitForTimeout(8000)
  // A picture is taken before a release has its number, so it would always show the previous one.
  const headings = await page.getByRole('columnheader').allTextContents()
  await page.screenshot({
    path: join(root, 'docs/console.png'),
    style: `tr > :nth-child(${headings.indexOf('Version') + 1}) { display: none }`,
  })
} finally {
  await Promise.all([demo.stop('SIGINT'), browser.close()])
}
