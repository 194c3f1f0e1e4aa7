// The table view while other clients change its rows and columns, and for users with table grants.

import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { type ServedNode, serveNode } from '../integration/console/served-node.ts'
import { CHROMIUM, ConsoleTab, launchChromium } from './console-tab.ts'

const NIGHTLY = { tags: ['nightly'] }

describe.skipIf(!CHROMIUM)('the table view', () => {
  let node: ServedNode
  let browser: Browser
  let tab: ConsoleTab
  let adminToken: string

  beforeAll(async () => {
    ;[browser, node] = await Promise.all([launchChromium(), serveNode()])
    adminToken = await node.tokenOf('ada', 'admin', '*')
    tab = await ConsoleTab.open(browser, `${node.url}/console/#token=${adminToken}`)
    await tab.see('Healthy')
  })

  // The browser logs each request that fails when a token expires.
  afterEach(() => {
    expect(tab.errors.splice(0).filter((it) => !/status of (401|503)/.test(it))).toEqual([])
  })

  afterAll(async () => {
    await browser?.close()
    await node?.[Symbol.asyncDispose]()
  })

  const execute = (sql: string) => node.ql.db.execute(sql)
  const rowsOf = (sql: string) => node.ql.db.query(sql, [], { values: true })
  const buttons = (name: string) => tab.page.getByRole('button', { name, exact: true })
  const textsOf = (group: string | RegExp) =>
    tab.dialog.getByRole('group', { name: group }).locator('tbody :is(th, td)').allTextContents()

  async function open(name: string, setup?: string): Promise<void> {
    if (setup) await execute(setup)
    await tab.openTable('main', name)
  }

  async function resolve(...choices: string[]): Promise<void> {
    for (const name of choices) await tab.dialog.getByRole('radio', { name }).check()
    await tab.confirm('Apply')
  }

  async function filter(column: string, operator: string, text: string): Promise<void> {
    await tab.page.getByLabel('Column to filter by').selectOption(column)
    await tab.page.getByLabel('Comparison').selectOption(operator)
    await tab.page.getByLabel('Value to compare with').fill(text)
    await tab.press('Enter')
  }

  test('an edit is not saved onto a record that has reused the ID', async () => {
    await open(
      'inv',
      `create table inv (id integer primary key, customer text, amount real, status text);
      insert into inv values (1, 'Ada', 10, 'sent'), (2, 'Bob', 20, 'open')`,
    )
    await tab.typeInto('open', 'paid')
    await execute(
      "delete from inv where id = 2; insert into inv values (null, 'Carla', 9999, 'open')",
    )
    await tab.click('Review and save')
    await tab.submit('Save')
    await tab.see('The row was changed or deleted after you loaded it.')
    expect(await textsOf(/^Values of id = 2, customer = 'Bob'/)).toEqual(
      [
        ['customer', 'Bob', 'Carla', ''],
        ['amount', '20.0', '9999.0', ''],
        ['status', 'open', 'open', 'paid'],
      ].flat(),
    )
    await tab.audit()
    await resolve('Drop my change')
    await buttons('Review and save').waitFor({ state: 'detached' })
    expect(await rowsOf('select customer, status from inv where id = 2')).toEqual([
      ['Carla', 'open'],
    ])
  })

  test('conflicts are marked and resolved one by one, and the other edits are saved', async () => {
    await open(
      'stock',
      `create table stock (sku text primary key, n) without rowid;
      insert into stock values ('a', 'one'), ('b', 'two'), ('c', 'three'), ('d', 'four')`,
    )
    for (const old of ['one', 'two', 'three', 'four']) await tab.typeInto(old, `my ${old}`)
    await execute(
      "update stock set n = 'theirs' where sku <= 'b'; delete from stock where sku = 'c'",
    )
    await tab.click('Refresh')
    await tab.see('Resolve 3 conflicts')
    expect(await tab.row(1)).toEqual(['a', 'my onenow theirs'])
    expect(await tab.page.getByRole('rowheader', { name: 'Conflict' }).count()).toBe(2)
    await tab.audit()
    await tab.click('Resolve 3 conflicts')
    await tab.see('This row no longer exists')
    await tab.dialog.getByRole('radio', { name: 'Keep all' }).check()
    await tab.dialog.getByRole('radio', { name: 'Drop my change' }).last().check()
    await tab.confirm('Apply')
    await tab.see('2 rows not saved')
    await tab.save()
    expect(await rowsOf('select n from stock')).toEqual([['my one'], ['theirs'], ['my four']])
  })

  test('a formatted number in a filter leads to a question', async () => {
    await open(
      'sale',
      'create table sale (total real); insert into sale values (2.5), (999), (1234.5)',
    )
    await filter('total', '>', '1,000')
    await tab.dialog.getByLabel('Value').fill('1000')
    await tab.dialog.getByRole('radio', { name: 'integer' }).check()
    await tab.audit()
    await tab.confirm('Filter')
    await tab.see(/^1 row$/)
    expect(await tab.row(1)).toEqual(['1234.5'])
    await tab.see('total > 1000')
  })

  test('Refresh follows altered columns, with filters and unsaved edits', NIGHTLY, async () => {
    await open(
      'bill',
      `create table bill (id integer primary key, amount, note);
      insert into bill values (1, 10, 'first'), (2, 20, 'second')`,
    )
    await filter('note', 'contains', 'first')
    await tab.see(/^1 row$/)
    await filter('amount', '>', '5')
    await tab.see('amount > 5')
    await tab.typeInto('first', 'first, edited')
    await execute('alter table bill add column due')
    await tab.click('Refresh')
    await tab.page.getByRole('columnheader', { name: 'due' }).waitFor()
    await execute('alter table bill drop column amount')
    await tab.click('Refresh')
    await tab.see('Removed a filter')
    await tab.click('Resolve 1 conflict')
    await tab.see('Renamed or dropped')
    await resolve('Keep my change')
    await tab.save()
    await execute('alter table bill rename column due to deadline')
    await tab.click('Refresh')
    await tab.page.getByRole('columnheader', { name: 'deadline' }).waitFor()
    await tab.see(/^1 row$/)
    expect(await tab.row(1)).toEqual(['1', 'first, edited', 'NULL'])
    expect(await tab.page.getByRole('alert').count()).toBe(0)
    expect(await rowsOf('select note from bill')).toEqual([['first, edited'], ['second']])
  })

  test(
    'the keyboard alone edits, deletes and saves, and the review shows the rows',
    NIGHTLY,
    async () => {
      await open('back', "create table back (name, n); insert into back values ('z', 1), ('y', 2)")
      await tab.tabTo(tab.page.getByRole('grid'))
      await tab.press('ArrowUp', 'Enter')
      await expect.poll(() => tab.row(1)).toEqual(['y', '2'])
      await tab.press('ArrowDown', 'Delete', 'ArrowDown', 'Backspace')
      await tab.page.keyboard.type('typoo')
      await tab.press('Backspace', 'Enter')
      await tab.tabTo(buttons('Review and save'))
      await tab.press('Enter')
      await tab.see('Save 2 rows?')
      expect(await textsOf('Rows')).toEqual(['delete', 'y', '2', 'update', 'ztypo', '1'])
      await tab.audit()
      await tab.tabTo(buttons('Save'))
      await tab.press('Enter')
      await tab.see('Saved 2 rows')
      await tab.page.locator('[role=grid]:focus').waitFor()
      expect(await rowsOf('select * from back')).toEqual([['typo', 1]])
    },
  )

  test('a view says why it is read-only', NIGHTLY, async () => {
    await open('numbers', "create view numbers as select 'one' as word")
    await tab.see('Read-only: use the query editor')
    await tab.page.getByRole('grid').focus()
    await tab.press('x', 'Delete', 'Enter')
    await tab.confirm('Close')
    expect(await buttons('Review and save').or(buttons('Add row')).count()).toBe(0)
  })

  test('the second click of a double click on Download opens no cell', NIGHTLY, async () => {
    await tab.follow('Query')
    const wide = `'=${'x'.repeat(60)}'`
    await tab.page
      .getByRole('textbox', { name: 'SQL' })
      .fill(
        `select ${wide} a, ${wide} b, ${wide} c from json_each('[${Array(40).fill(0).join()}]')`,
      )
    await tab.click('Run')
    await tab.row(1)
    await tab.click('CSV')
    await tab.download(() => tab.confirm('Download'))
    await tab.page.mouse.down({ clickCount: 2 })
    await tab.page.mouse.up({ clickCount: 2 })
    expect(await tab.page.evaluate("document.querySelectorAll('.cell:hover').length")).toBe(1)
    expect(await tab.dialog.count()).toBe(0)
  })

  test("the Statements page lists the console's own queries only on request", NIGHTLY, async () => {
    await execute("create table seen (a); insert into seen values ('x')")
    await node.ql.cluster.resetStatements()
    await open('seen')
    for (const _ of ['create', 'append']) {
      const { status } = await fetch(`${node.url}/api/databases/main/csv?table=loaded`, {
        method: 'POST',
        headers: { authorization: `Bearer ${adminToken}` },
        body: 'a,b\n1,2\n',
      })
      expect(status).toBe(200)
    }
    await node.ql.db.query('select a as mine from seen')
    await tab.follow('Statements')
    await tab.see('as mine')
    const list = tab.page.getByRole('group', { name: 'Statements' })
    expect(await list.textContent()).not.toMatch(/pragma_|sqlite_schema|octet_length|count\(/)
    await tab.page.getByRole('switch', { name: 'Console queries' }).click()
    await tab.see('octet_length')
  })

  test('unsaved edits outlast an expired token, and are compared again', NIGHTLY, async () => {
    await open('late', "create table late (a); insert into late values ('one'), ('two')")
    await tab.typeInto('one', 'my one')
    await tab.typeInto('two', 'my two')
    const expiresAt = new Date(Date.now() + 1_500)
    const { token } = await node.ql.cluster.access.createToken('ada', { expiresAt })
    await tab.page.evaluate(`location.hash = '#token=${token}'`)
    await tab.see('To keep your unsaved work, sign in as ada')
    await execute("update late set a = 'theirs' where a = 'two'")
    await tab.page.getByLabel('Token', { exact: true }).fill(adminToken)
    await tab.press('Enter')
    await open('late')
    await tab.click('Resolve 1 conflict')
    await resolve('Drop my change')
    await tab.save()
    expect(await rowsOf('select a from late')).toEqual([['my one'], ['theirs']])
  })

  test('a user with table grants sees and is offered only what is granted', NIGHTLY, async () => {
    await execute(`create table staff (id integer primary key, name, city, pin default 'SECRET');
      create index by_pin on staff (pin) where pin <> 'SECRET';
      create table task (id integer primary key, title, state, owner references staff);
      create table task_log (id);
      create trigger logging after update on task begin insert into task_log values (old.id); end;
      create table price (n);
      insert into staff (name, city) values ('Ann', 'Oslo');
      insert into task values (1, 'call', 'open', 1);
      insert into price values (5)`)
    const { access } = node.ql.cluster
    await access.grant('sam', 'write', 'main', { table: 'staff', columns: ['name', 'city'] })
    await access.grant('sam', 'read', 'main', { table: 'task' })
    await access.grant('sam', 'write', 'main', { table: 'task', columns: ['state'] })
    for (const table of ['price', 'task_log']) await access.grant('sam', 'read', 'main', { table })
    await tab.page.evaluate(`location.hash = '#token=${(await access.createToken('sam')).token}'`)
    await tab.see(/^sam$/)

    await open('staff')
    await tab.see('Read-only: editing needs the read role on the primary key')
    await tab.page.getByRole('radio', { name: 'Schema' }).check()
    await tab.see('Definitions, indexes and triggers are shown with')
    expect(await tab.page.getByRole('main').textContent()).not.toMatch(/pin|SECRET/)

    await open('price')
    await tab.see('Read-only: you have no write role on this table')
    expect(await buttons('Add row').count()).toBe(0)

    await open('task')
    await tab.see('You can edit only state')
    expect(await buttons('Delete row').isDisabled()).toBe(true)
    await tab.cell('call').dblclick()
    await tab.confirm('Close')
    await tab.typeInto('open', 'done')
    await tab.click('Review and save')
    await tab.see('possibly change rows in task_log')
    await tab.confirm('Save')
    expect(await rowsOf('select state from task, task_log')).toEqual([['done']])
  })
})
