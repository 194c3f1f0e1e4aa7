// The console must not lose, repeat or misreport a change. All tests share one browser and one node
// process, which the last test freezes.

import { join } from 'node:path'
import { type Client, connect } from '@quorumlite/client'
import { type Cluster, clusterOf } from '@quorumlite/cluster'
import { NodeSubprocess } from '@quorumlite/harness/node-subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { createSecretFile } from '@quorumlite/transport'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { freeAddresses } from '../../packages/quorumlite/src/free-addresses.ts'
import { CHROMIUM, ConsoleTab, launchChromium } from './console-tab.ts'

describe.skipIf(!CHROMIUM)('changes in the console', () => {
  const directory = makeDirectory('browser')
  let node: NodeSubprocess
  let browser: Browser
  let client: Client
  let cluster: Cluster
  let tab: ConsoleTab
  let token: string

  beforeAll(async () => {
    const addresses = await freeAddresses(1)
    const secret = { file: join(directory, 'secret') }
    await createSecretFile(secret.file)
    const flags = ['--peers', addresses[0]!, '--listen', addresses[0]!, '--secret', secret.file]
    const rest = ['--data', join(directory, 'data'), '--http', '127.0.0.1:0']
    ;[browser, node] = await Promise.all([
      launchChromium(),
      NodeSubprocess.start([...flags, ...rest]),
    ])
    client = await connect({ addresses, secret, timeoutMs: 120_000 })
    cluster = clusterOf(client)
    await cluster.access.grant('ada', 'admin', '*')
    ;({ token } = await cluster.access.createToken('ada'))
    tab = await ConsoleTab.open(browser, `${node.ready.http}/console/#token=${token}`)
    await tab.see('Healthy')
  })

  // The browser logs each failed request, and these tests cause some on purpose.
  afterEach(() => {
    expect(tab.errors.splice(0).filter((it) => !it.startsWith('Failed to load'))).toEqual([])
  })

  afterAll(async () => {
    await Promise.all([browser?.close(), client?.close()])
    await node?.kill()
    removeDirectory(directory)
  })

  const rowsOf = (sql: string) => client.query(sql, [], { values: true })
  const editor = () => tab.page.getByRole('textbox', { name: 'SQL' })

  async function openTable(name: string, setup?: string): Promise<void> {
    if (setup) await client.execute(setup)
    await tab.openTable('main', name)
  }

  async function failToSave(message: string): Promise<void> {
    await tab.click('Review and save')
    await tab.submit('Save')
    await tab.see(message)
    await tab.confirm('Cancel')
  }

  async function discard(): Promise<void> {
    await tab.click('Discard')
    await tab.confirm('Discard')
  }

  test('Enter after a pause breaks the line, and Tab accepts a completion', async () => {
    await tab.follow('Query')
    const typeAndPause = async (text: string): Promise<void> => {
      await editor().focus()
      await tab.page.keyboard.insertText(text)
      await tab.page.getByRole('listbox').waitFor()
      // The editor ignores keys for the completions during their first 75 ms.
      const readyMs = Date.now() + 75
      await expect.poll(() => Date.now()).toBeGreaterThan(readyMs)
    }
    await typeAndPause('select id')
    await tab.press('Enter')
    await tab.page.getByRole('listbox').waitFor({ state: 'detached' })
    await typeAndPause('fro')
    await tab.press('Tab')
    expect(await editor().locator('.cm-line').allTextContents()).toEqual(['select id', 'from'])
  })

  test('a double click runs a write once', async () => {
    await client.execute('create table acct (bal); insert into acct values (100)')
    await tab.follow('Query')
    await editor().fill('update acct set bal = bal - 10 where true')
    const run = tab.page.getByRole('button', { name: 'Run', exact: true })
    await run.click()
    await tab.see('1 row changed')
    // The second click arrives after the result, when the button is enabled again.
    await run.click({ trial: true })
    await tab.page.mouse.down({ clickCount: 2 })
    await tab.page.mouse.up({ clickCount: 2 })
    await editor().fill('update acct set bal = bal - 1')
    await run.click()
    await tab.dialog.getByRole('button', { name: 'Run' }).dblclick()
    await editor().fill('create temp table tt as select bal from acct; select * from tt')
    await run.click()
    expect(await tab.row(1)).toEqual(['89'])
  })

  test('a write that fails while another page is open shows its error on return', async () => {
    await client.execute("create table once (a unique); insert into once values ('x')")
    await tab.follow('Query')
    await editor().fill("insert into once values ('x')")
    const blocker = await client.begin({ timeoutMs: 120_000 })
    await blocker.execute('delete from acct')
    await tab.click('Run')
    await tab.follow('Activity')
    await tab.see('Cluster secret')
    expect(await tab.page.getByRole('main').textContent()).not.toContain('(secret)')
    await blocker.rollback()
    await tab.follow('Query')
    await tab.see('UNIQUE constraint failed')
    await tab.page.getByRole('button', { name: /into once.*failed/ }).waitFor()
  })

  test('a large value conflicts with a change that keeps its length', async () => {
    await openTable(
      'doc',
      `create table doc (id integer primary key, body); insert into doc values (1, '${'x'.repeat(2000)}a')`,
    )
    await tab.cell(/xxx/).dblclick()
    await tab.dialog.getByLabel('Value').fill('mine')
    await tab.confirm('Stage')
    await client.execute("update doc set body = replace(body, 'a', 'b')")
    await failToSave('Nothing was saved')
    await discard()

    await tab.cell(/xxx/).click()
    await tab.press('Delete')
    await tab.see('1 row not saved')
    await client.execute("update doc set body = replace(body, 'b', 'c')")
    await failToSave('Nothing was saved')
    await discard()
    expect(await rowsOf('select substr(body, -2) from doc')).toEqual([['xc']])
  })

  test('edited values are stored as typed, or the console asks', async () => {
    await openTable(
      'typed',
      `create table typed (note text, a integer, b integer, data blob);
      insert into typed values ('one\r\ntwo\nthree\r\n', 11, 22, null)`,
    )
    await tab.cell(/one/).dblclick()
    await tab.dialog.getByLabel('Value').press('Control+End')
    await tab.press('!')
    await tab.confirm('Stage')
    await tab.typeInto('NULL', "x'00ff'")
    await tab.typeInto('22', 'NULL')
    await tab.typeInto('11', '9223372036854775809')
    await tab.see('cannot be stored exactly')
    await tab.confirm('Cancel')
    await tab.typeInto('11', '1,000')
    await tab.submit('Stage')
    await tab.see('Choose a type.')
    await tab.dialog.getByLabel('Value').fill('1000')
    await tab.dialog.getByRole('radio', { name: 'integer' }).check()
    await tab.confirm('Stage')
    await tab.save()
    expect(await rowsOf('select note, a, b, quote(data) from typed')).toEqual([
      ['one\r\ntwo\nthree\r\n!', 1000, null, "X'00FF'"],
    ])
  })

  test('the review counts cascades, and a deletion removes only its own row', async () => {
    await openTable(
      'tag',
      `create table tag (k text collate nocase, id unique, primary key (k collate binary)) without rowid;
      create table link (id references tag (id) on delete cascade);
      insert into tag values ('a', 1), ('A', 2); insert into link values (1), (1), (2)`,
    )
    await tab.cell('a').click()
    await tab.press('Delete')
    await tab.click('Review and save')
    await tab.see('delete 2 rows in link')
    await tab.confirm('Save')
    expect(await rowsOf('select * from tag, link')).toEqual([['A', 2, 2]])
  })

  test('a duplicate is an error despite ON CONFLICT, and a dropped table has no unsaved edits', async () => {
    await openTable(
      'email',
      `create table email (a unique on conflict replace); insert into email values ('ann'), ('bob')`,
    )
    await tab.typeInto('bob', 'ann')
    await failToSave('UNIQUE constraint failed')
    expect(await rowsOf('select a from email order by a')).toEqual([['ann'], ['bob']])
    await client.execute('drop table email')
    await tab.follow('Query')
    await tab.see('Discarded your edits to email')
  })

  test('saving again after a lost response adds no second row', async () => {
    await openTable(
      'item',
      "create table item (id integer primary key, name default 'x'); insert into item default values",
    )
    await tab.click('Add row')
    await tab.page.route(/pipeline/, async (route) => {
      if (!route.request().postData()!.includes('insert into')) return route.fallback()
      await route.fetch()
      await route.abort()
    })
    await failToSave('may have been applied')
    await tab.page.unrouteAll({ behavior: 'wait' })
    await tab.save()
    expect(await rowsOf('select id from item')).toEqual([[1], [2]])
  })

  test('a filter ignores case in any script, and outlasts a look at the schema', async () => {
    await openTable(
      'person',
      "create table person (name); insert into person values ('Ann'), ('Зоя')",
    )
    await tab.page.getByLabel('Comparison').selectOption('contains')
    await tab.page.getByLabel('Value to compare with').fill('зоя')
    await tab.press('Enter')
    await tab.see(/^1 row/)
    await tab.page.getByRole('radio', { name: 'Schema' }).check()
    await tab.page.getByRole('radio', { name: 'Data' }).check()
    expect(await tab.row(1)).toEqual(['Зоя'])
  })

  test('a name that is taken is refused, with advice that applies to the console', async () => {
    await tab.follow('Access')
    await tab.click('New principal')
    await tab.dialog.getByLabel('Name').fill('ada')
    await tab.dialog.locator('[name=database]').selectOption('*')
    await tab.submit('Create')
    await tab.see('ada already exists')
    await tab.confirm('Cancel')
    expect(await cluster.access.principals()).toMatchObject([{ grants: [{ role: 'admin' }] }])

    await tab.follow('Databases')
    await tab.click('New database')
    await tab.dialog.getByLabel('Name').fill('main')
    await tab.submit('Create')
    await tab.see('Choose a different name.')
    expect(await tab.dialog.textContent()).not.toContain('ifNotExists')
    await tab.confirm('Cancel')
  })

  test('a refused token leaves nothing in storage, and signing in again restores the work', async () => {
    await tab.follow('Query')
    await editor().fill('select 42')
    await tab.click('Run')
    await tab.row(1)
    await editor().fill('select a draft')
    await openTable('kept', "create table kept (a); insert into kept values ('old')")
    await tab.typeInto('old', 'mine')
    await cluster.access.revokeToken(token)
    await tab.page.evaluate("location.hash = '#/activity'")
    await tab.see('This token is invalid, expired or revoked.')
    expect(await tab.page.evaluate('Object.keys({ ...localStorage, ...sessionStorage })')).toEqual([
      'quorumlite.theme',
    ])

    ;({ token } = await cluster.access.createToken('ada'))
    await tab.page.getByLabel('Token', { exact: true }).fill(token)
    await tab.press('Enter')
    await tab.follow('Query')
    await tab.see('select 42')
    expect(await editor().textContent()).toBe('select a draft')
    await openTable('kept')
    await tab.save()
    expect(await rowsOf('select a from kept')).toEqual([['mine']])
  })

  test('all pages are in view on a phone', async () => {
    await tab.follow('Cluster')
    await tab.page.setViewportSize({ width: 360, height: 740 })
    for (const link of await tab.page
      .getByRole('navigation', { name: 'Pages' })
      .getByRole('link')
      .all()) {
      const { x, width } = (await link.boundingBox())!
      expect(x + width).toBeLessThanOrEqual(360)
    }
    await tab.page.setViewportSize({ width: 1440, height: 900 })
  })

  test('a frozen node is shown as not responding', { tags: ['posix'] }, async () => {
    await tab.follow('Cluster')
    await tab.see('1 of 1')
    node.freeze()
    try {
      await tab.page.getByRole('status').getByText('Not responding').waitFor()
      expect(await tab.page.getByRole('main').textContent()).not.toMatch(/Healthy|1 of 1/)
    } finally {
      node.resume()
    }
    await tab.see('Healthy')
  })
})
