// The components of docs/guides/offline.md, with React, Vue and Svelte in Chromium.
//
// @module-tag posix

import { execFileSync } from 'node:child_process'
import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createSyncHandler } from 'quorumlite/sync/server'
import { open } from 'quorumlite'
import { type Plugin, preview } from 'vite'
import { expect, onTestFinished, test } from 'vitest'
import { ROOT } from '../../architecture/sources.ts'
import { fencesOf } from '../../docs/markdown.ts'
import { directoryForTest } from '../../support/directories.ts'
import { CHROMIUM, ConsoleTab, launchChromium } from '../console-tab.ts'

const FILES = {
  'index.html': `<link rel="icon" href="data:,"><div id="react"></div><div id="vue"></div><div id="svelte"></div>
    <script type="module" src="main.js"></script>`,
  'vite.config.mjs': `import { compile } from 'svelte/compiler'
    import { compileScript, parse } from 'vue/compiler-sfc'
    function transform(code, id) {
      if (id.endsWith('.svelte')) return compile(code, {}).js.code
      if (id.endsWith('.vue')) return compileScript(parse(code).descriptor, { id, inlineTemplate: true }).content
    }
    const define = { __VUE_OPTIONS_API__: false, __VUE_PROD_DEVTOOLS__: false, __VUE_PROD_HYDRATION_MISMATCH_DETAILS__: false }
    export default { define, logLevel: 'error', plugins: [{ name: 'components', transform }] }`,
  'db.js': `import { openSynced } from 'quorumlite/sync/browser'
    const worker = () => new Worker(new URL('./worker.js', import.meta.url), { type: 'module' })
    export const db = await openSynced({ url: '/sync', name: 'theatre', worker })`,
  'worker.js': `import { opfs } from 'quorumlite/sync/opfs'
    import { serveSynced } from 'quorumlite/sync/worker'
    serveSynced({ mutations: {}, storage: opfs() })`,
  'main.js': `import { createElement, StrictMode } from 'react'
    import { createRoot } from 'react-dom/client'
    import { createClassComponent } from 'svelte/legacy'
    import { createApp, h, ref } from 'vue'
    import { Seats } from './Seats.jsx'
    import SvelteSeats from './Seats.svelte'
    import VueSeats from './Seats.vue'
    const [root, shown] = [createRoot(window.react), ref('')]
    const svelteSeats = createClassComponent({ component: SvelteSeats, target: window.svelte, props: { owner: '' } })
    createApp(() => h(VueSeats, { owner: shown.value })).mount(window.vue)
    window.show = (owner) => {
      root.render(createElement(StrictMode, null, createElement(Seats, { owner })))
      svelteSeats.$set({ owner })
      shown.value = owner
    }
    show('ann')`,
}

test.runIf(CHROMIUM)('each component follows its rows and its property', async () => {
  const root = directoryForTest('frameworks')
  symlinkSync(join(ROOT, 'node_modules'), join(root, 'node_modules'))
  for (const [name, code] of Object.entries(FILES)) writeFileSync(join(root, name), code)
  for (const { info, code } of fencesOf('docs/guides/offline.md'))
    if (info === 'component') writeFileSync(join(root, /Seats\.\w+/.exec(code)![0]), code)
  execFileSync(process.execPath, ['node_modules/vite/bin/vite.js', 'build'], { cwd: root })

  await using node = await open({ dataDir: join(root, 'node'), bootstrap: true, threads: 'inline' })
  await node.db.execute("create table booking (seat, owner); insert into booking values (1, 'ann')")
  await using handler = createSyncHandler(node.client, {
    mutations: {},
    tables: ['booking'],
    authorize: () => ({ database: 'main', user: 'ann', canWrite: false }),
  })
  const sync: Plugin = {
    name: 'sync',
    configurePreviewServer: (it) => void it.middlewares.use('/sync', handler.listener),
  }
  const server = await preview({
    root,
    configFile: false,
    plugins: [sync],
    preview: { host: '127.0.0.1', port: 0 },
  })
  onTestFinished(() => server.close())
  await using browser = await launchChromium()
  await using tab = await ConsoleTab.open(browser, server.resolvedUrls!.local[0]!)
  const see = async (seats: string[]): Promise<void> => {
    for (const id of ['react', 'vue', 'svelte'])
      await expect.poll(() => tab.page.locator(`#${id} li`).allTextContents()).toEqual(seats)
  }
  await see(['1'])
  await node.db.execute("insert into booking values (2, 'ann'), (3, 'bob')")
  await see(['1', '2'])
  await tab.page.evaluate("show('bob')")
  await see(['3'])
})
