// Grants and revocations on the Access page.

import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { type ServedNode, serveNode } from '../integration/console/served-node.ts'
import { CHROMIUM, ConsoleTab, launchChromium } from './console-tab.ts'

describe.skipIf(!CHROMIUM)('the Access page', () => {
  let node: ServedNode
  let browser: Browser
  let tab: ConsoleTab

  beforeAll(async () => {
    ;[browser, node] = await Promise.all([launchChromium(), serveNode()])
    await node.ql.db.execute(`create table staff (id integer primary key, name, city, pin);
      insert into staff values (1, 'Ann', 'Oslo', 1234);
      create table task (title); insert into task values ('call')`)
    const token = await node.tokenOf('ada', 'admin', '*')
    tab = await ConsoleTab.open(browser, `${node.url}/console/#token=${token}`)
    await tab.follow('Access')
  })

  // The browser logs each refusal.
  afterEach(() => {
    expect(tab.errors.splice(0).filter((it) => !/status of 400/.test(it))).toEqual([])
  })

  afterAll(async () => {
    await browser?.close()
    await node?.[Symbol.asyncDispose]()
  })

  async function choose(table: string, ...unticked: string[]): Promise<void> {
    await tab.dialog.locator('[name=database]').selectOption('main')
    await tab.dialog.getByLabel('Table or view').selectOption(table)
    for (const name of unticked)
      await tab.dialog.getByRole('checkbox', { name, exact: true }).uncheck()
  }

  async function create(name: string): Promise<void> {
    await tab.click('New principal')
    await tab.dialog.getByLabel('Name', { exact: true }).fill(name)
  }

  test('a grant of fewer columns says what remains, and a revocation removes it', async () => {
    await create('sup')
    await choose('staff', 'id', 'pin')
    await tab.see("SQL can read the database's whole schema")
    const both = [['read', 'main.staff', 'name, city']]
    expect(await tab.changeAccess('Create')).toEqual(both)

    await tab.page.getByText('main.staff (name, city)').waitFor()
    await tab.click('Grant a role to sup')
    await choose('staff', 'id', 'name', 'city', 'pin')
    await tab.submit('Grant')
    await tab.see('Choose at least one column.')
    await tab.dialog.getByRole('checkbox', { name: 'name' }).check()
    await tab.see('sup keeps access to city.')
    await tab.audit()
    expect(await tab.changeAccess('Grant')).toEqual(both)

    await tab.click('Revoke the roles on main.staff from sup')
    await choose('staff', 'id', 'name', 'pin')
    expect(await tab.changeAccess('Revoke')).toEqual([
      ['read', 'main.staff', 'name'],
      ['revoked', 'main.staff', 'city'],
    ])
  })

  test('a revocation that would leave the access says why it has failed', async () => {
    await tab.click('Revoke a table or columns from ada')
    await choose('task')
    await tab.submit('Revoke')
    await tab.see("'ada' would keep the access through its role 'admin' for '*'")
    await tab.audit()
    await tab.confirm('Cancel')
  })

  test('whole tables are granted with their future columns', async () => {
    await create('bi')
    await choose('All tables that exist now')
    await tab.changeAccess('Create')
    await tab.click('Grant a role to bi')
    await choose('task')
    await tab.dialog.locator('[name=role]').selectOption('write')
    await node.ql.db.execute('alter table task add column due')
    expect(await tab.changeAccess('Grant')).toEqual([
      ['read', 'main.staff', 'id, name, city, pin; future columns'],
      ['write', 'main.task', 'title, due; future columns; deleting rows'],
    ])
  })

  test('the write-data role edits rows, except for what is revoked', async () => {
    await create('worker')
    await choose('The whole database')
    await tab.dialog.locator('[name=role]').selectOption('write-data')
    expect(await tab.changeAccess('Create')).toEqual([
      ['write-data', 'main', 'all present and future tables'],
    ])
    const { token } = await node.ql.cluster.access.createToken('worker')
    await using own = await ConsoleTab.open(browser, `${node.url}/console/#token=${token}`)
    await own.openTable('main', 'task')
    await own.typeInto('call', 'write')
    await own.save()
    await own.page.close()

    await tab.click('Revoke a table or columns from worker')
    await choose('staff', 'id', 'name', 'city')
    await tab.submit('Revoke')
    await tab.see('except what is revoked')
    await tab.audit()
    await tab.confirm('Close')
    await tab.page.evaluate(`location.hash = '#token=${token}'`)
    await tab.page.getByRole('link', { name: 'Access' }).waitFor({ state: 'detached' })
    await tab.openTable('main', 'staff')
    await tab.page.getByRole('button', { name: 'Add row' }).waitFor()
    expect(await tab.row(1)).toEqual(['1', 'Ann', 'Oslo'])
    expect(await tab.page.getByRole('button', { name: 'Delete row' }).isDisabled()).toBe(true)
    await tab.typeInto('Oslo', 'Bergen')
    await tab.save()
    expect(await node.ql.db.query('select city, title from staff, task')).toEqual([
      { city: 'Bergen', title: 'write' },
    ])
  })
})
