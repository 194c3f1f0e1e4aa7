// The console in Chromium, against three node processes with an archive.

import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { openArchive, runArchiver } from '@quorumlite/archive'
import { type Client, connect } from '@quorumlite/client'
import { type Cluster, clusterOf } from '@quorumlite/cluster'
import { NodeSubprocess } from '@quorumlite/harness/node-subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { type GatewayServer, serveGateway } from '@quorumlite/http'
import { migrate } from '@quorumlite/migrations'
import { createSecretFile } from '@quorumlite/transport'
import type { AccessRole } from '@quorumlite/wire'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { freeAddresses } from '../../packages/quorumlite/src/free-addresses.ts'
import { CHROMIUM, ConsoleTab, launchChromium } from './console-tab.ts'

const MARKUP = '<img src=x onerror=alert(1)>'

const SHOP = `
create table big (id integer primary key, label text not null, score integer);
create table "${MARKUP}" ("${MARKUP}" text default '${MARKUP}', n integer, data blob, primary key (n)) without rowid;
insert into "${MARKUP}" values ('${MARKUP}', 9223372036854775807, x'00ff'), ('</span>', -1, zeroblob(5000));
create view few as select id, label from big where id <= 3;
with recursive n(i) as (values (1) union all select i + 1 from n where i < 1000000)
insert into big select i, 'row ' || i, i * 7919 % 1000003 from n;`

describe.skipIf(!CHROMIUM)('the console in Chromium', () => {
  const directory = makeDirectory('browser')
  let nodes: NodeSubprocess[] = []
  let browser: Browser
  let client: Client
  let cluster: Cluster
  let gateway: GatewayServer
  let archiving: Promise<void> | undefined
  const ended = new AbortController()

  beforeAll(async () => {
    const addresses = await freeAddresses(3)
    const secret = { file: join(directory, 'secret') }
    const url = pathToFileURL(join(directory, 'archive')).href
    await createSecretFile(secret.file)
    const shared = ['--peers', addresses.join(), '--secret', secret.file]
    const start = (address: string, i: number) =>
      NodeSubprocess.start([
        ...shared,
        '--listen',
        address,
        '--data',
        join(directory, `${i}`),
        '--name',
        `${MARKUP}${i}`,
      ])
    ;[browser, ...nodes] = await Promise.all([launchChromium(), ...addresses.map(start)])
    client = await connect({ addresses, secret, database: 'shop', timeoutMs: 120_000 })
    cluster = clusterOf(client)
    await client.createDatabase('shop')
    await client.execute(SHOP)
    archiving = runArchiver(client, { url, signal: ended.signal, drainMs: 0 })
    const archive = await openArchive(url)
    gateway = await serveGateway({ addresses, listen: '127.0.0.1:0', archive })
  })

  afterAll(async () => {
    ended.abort()
    await archiving
    await Promise.all([browser?.close(), gateway?.close({ drainMs: 0 }), client?.close()])
    await Promise.all(nodes.map((node) => node.kill()))
    removeDirectory(directory)
  })

  async function tokenOf(principal: string, role: AccessRole, database: string): Promise<string> {
    await cluster.access.grant(principal, role, database)
    return (await cluster.access.createToken(principal)).token
  }

  async function openAsAdmin(page: string): Promise<ConsoleTab> {
    const token = await tokenOf('ada', 'admin', '*')
    const tab = await ConsoleTab.open(browser, `${gateway.url}/console/#token=${token}`)
    await tab.follow(page)
    expect(tab.page.url()).not.toContain(token)
    return tab
  }

  test('a CSV file is imported after its ambiguity is settled', async () => {
    await client.createDatabase('sheets')
    await using tab = await openAsAdmin('Databases')
    await tab.follow('sheets')
    await tab.click('Import CSV')
    const buffer = Buffer.from(`Report\n\nname;zip, city;since\n${MARKUP};80331;05/01/2027\n`)
    const file = { name: 'people.csv', mimeType: 'text/csv', buffer }
    await tab.dialog.getByLabel('File').setInputFiles(file)
    await tab.see('has either the day or the month first')
    await tab.audit()
    await tab.dialog.getByRole('button', { name: 'Read 2027-01-05' }).click()
    await tab.dialog.getByLabel('Type of zip, city').selectOption('text')
    await tab.see("'80331'")
    await tab.see('The table will be created, with 1 row. Skipped: 2 lines above the header.')
    // Another client creates the table after the preview.
    const sheets = client.database('sheets')
    await sheets.execute('create table people (name, "zip, city", since)')
    await tab.dialog.getByRole('button', { name: 'Import', exact: true }).click()
    await tab.see('already exists')
    expect(tab.errors.splice(0)).toEqual([expect.stringContaining('400')])
    await sheets.execute('drop table people')
    await tab.confirm('Import')
    await tab.see('Inserted 1 row into people')
    expect((await tab.row(1)).slice(-3)).toEqual([MARKUP, '80331', '2027-01-05'])
    await client.dropDatabase('sheets')
  })

  test(
    'a reader signs in, is offered only what it may, and is signed out by a revocation',
    { tags: ['nightly'] },
    async () => {
      const token = await tokenOf('reader', 'read', 'shop')
      await using tab = await ConsoleTab.open(browser, gateway.url)
      await tab.page.getByLabel('Token', { exact: true }).fill(token)
      await tab.audit()
      await tab.press('Enter')
      await tab.see('Charts are not available with this token')
      expect(await tab.page.getByRole('link').allTextContents()).toEqual([
        'Cluster',
        'Activity',
        'Databases',
        'Query',
      ])
      await tab.follow('Databases')
      await tab.see('shop')
      expect(await tab.page.getByRole('rowheader').allTextContents()).toEqual(['shop'])
      expect(await tab.page.getByRole('main').getByRole('button').count()).toBe(0)
      await tab.follow('shop')
      await tab.row(1)
      expect(await tab.page.getByRole('button', { name: 'Add row' }).count()).toBe(0)
      expect(tab.errors).toEqual([])

      await cluster.access.revokeToken(token)
      await tab.see('This token is invalid, expired or revoked.')
      expect(tab.errors.splice(0).filter((error) => !error.includes('401'))).toEqual([])
    },
  )

  test(
    'a million rows are scrolled, sorted, filtered and edited by keyboard',
    { tags: ['nightly'] },
    async () => {
      await using tab = await openAsAdmin('Databases')
      await tab.follow('shop')
      await tab.follow('big')
      await tab.see('1,000,000 rows')
      const grid = tab.page.getByRole('grid')
      await grid.evaluate((element) => element.scrollTo(0, element.scrollHeight / 2))
      expect(await tab.row(500_050)).toEqual([
        '500050',
        'row 500050',
        `${(500_050 * 7919) % 1_000_003}`,
      ])
      await grid.focus()
      await tab.press('Control+End', 'ArrowLeft')
      await tab.row(1_000_000)
      await tab.press('Enter')
      await tab.page.keyboard.type('last\n')
      await tab.press('ArrowUp', 'Delete')
      const [frame, last] = await Promise.all(
        [grid, grid.getByRole('row').last()].map((it) => it.boundingBox()),
      )
      expect(last!.y + last!.height).toBeCloseTo(frame!.y + frame!.height, 0)
      expect(await grid.getByRole('row').count()).toBeLessThan(40)
      await tab.audit()
      expect(await client.query('select label from big where id > 999998')).toHaveLength(2)
      await tab.click('Review and save')
      await tab.confirm('Save')
      await tab.see('999,999 rows')
      expect(await client.query('select label from big where id > 999998')).toEqual([
        { label: 'last' },
      ])

      await grid.getByRole('columnheader', { name: 'score' }).click()
      // The gateway runs in this thread, so its requests would time out while all rows are decoded.
      const byScore = await client.query(
        'select id, min(score) from big union all select id, max(score) from big',
      )
      await expect.poll(async () => (await tab.row(1))[0]).toBe(`${Number(byScore[0]!['id'])}`)
      await tab.press('Control+End')
      expect((await tab.row(999_999))[0]).toBe(`${Number(byScore.at(-1)!['id'])}`)
      await tab.page.getByLabel('Column to filter by').selectOption('label')
      await tab.page.getByLabel('Comparison').selectOption('starts with')
      await tab.page.getByLabel('Value to compare with').fill('row 12345')
      await tab.press('Enter')
      await tab.see(/^11 rows/)

      await tab.follow('few')
      await tab.see(/^3 rows/)
      expect(await tab.row(3)).toEqual(['3', 'row 3'])
      expect(await tab.page.getByRole('button', { name: 'Add row' }).count()).toBe(0)
    },
  )

  test('markup stays text; integers of 64 bits and blobs are edited in a table without rowid', async () => {
    await using tab = await openAsAdmin('Databases')
    await tab.follow('shop')
    expect(await tab.row(2)).toEqual([MARKUP, '9223372036854775807', "x'00ff' 2 B"])
    await tab.page.getByRole('gridcell', { name: '9223372036854775807' }).dblclick()
    await tab.page.keyboard.type('9223372036854775806\n')
    await tab.press('ArrowUp', 'End', 'Enter')
    expect(await tab.dialog.getByLabel('Value').inputValue()).toBe('00'.repeat(5000))
    await tab.dialog.getByLabel('Value').fill('c0ffee')
    await tab.audit()
    await tab.confirm('Stage')
    await tab.click('Add row')
    await tab.press('ArrowRight', 'Enter', '7', 'Enter')

    await tab.page.getByRole('radio', { name: 'Schema' }).check()
    await tab.see('primary key')
    await tab.audit()
    await tab.page.getByRole('radio', { name: 'Data' }).check()
    await tab.click('Review and save')
    await tab.confirm('Save')
    const saved = `select "${MARKUP}", cast(n as text), hex(data) from "${MARKUP}" order by n`
    expect(await client.query(saved, [], { values: true })).toEqual([
      ['</span>', '-1', 'C0FFEE'],
      [MARKUP, '7', ''],
      [MARKUP, '9223372036854775806', '00FF'],
    ])
  })

  test(
    'the editor completes, runs, explains, stops and remembers, and saves CSV',
    { tags: ['nightly'] },
    async () => {
      await using tab = await openAsAdmin('Query')
      await tab.page.getByLabel('Database', { exact: true }).selectOption('shop')
      await tab.page.waitForResponse(/\/d\/shop\//)
      const editor = tab.page.getByRole('textbox', { name: 'SQL' })
      const run = async (sql: string): Promise<void> => {
        await editor.press('Control+a')
        await tab.page.keyboard.insertText(sql)
        await tab.press('Control+Enter')
      }
      // Each of these replaces highlighted text, often before the editor knows of the selection.
      for (let i = 0; i < 30; i++) await editor.fill(`select ${i}`)
      await editor.fill('select * from big where ')
      await tab.page.keyboard.type('sco')
      await tab.page.getByRole('option', { name: 'score' }).click()
      await tab.page.keyboard.insertText(' = 7919')
      await tab.click('Explain')
      await tab.see('SCAN big')
      await tab.click('Run')
      expect(await tab.row(1)).toEqual(['1', 'row 1', '7919'])

      await run(`select '${MARKUP}' as "${MARKUP}"; select * from "no ${MARKUP}"`)
      await tab.see(`no such table: no ${MARKUP}`)
      expect(await tab.row(1)).toEqual([MARKUP])
      await tab.audit()

      await run('select id, label from big where id <= 25000')
      await tab.see('First 10,000 rows')
      await tab.click('CSV')
      const csv = await tab.download(() => tab.confirm('Download all rows'))
      const lines = Array.from({ length: 25_000 }, (_, i) => `${i + 1},row ${i + 1}\r\n`)
      expect(csv.toString()).toBe(`\ufeffid,label\r\n${lines.join('')}`)

      await run(`select '=1+1' as a`)
      await tab.see('1 row')
      await tab.click('CSV')
      expect(String(await tab.download(() => tab.confirm('Download')))).toBe("\ufeffa\r\n'=1+1\r\n")

      await run('pragma foreign_keys = off')
      await tab.see('would have no effect')

      await run(`begin; delete from "${MARKUP}"`)
      await tab.confirm('Run')
      await tab.see('The transaction was rolled back')
      expect(await client.query(`select 1 from "${MARKUP}"`)).not.toEqual([])

      const queries = async () =>
        (await cluster.activity()).activities.filter(({ kind }) => kind === 'query')
      await run('select count(*) from big a, big b')
      await expect.poll(queries).toHaveLength(1)
      await tab.click('Stop')
      await expect.poll(queries, { timeout: 9_000 }).toEqual([])

      await tab.click(/score = 7919/)
      expect(await editor.textContent()).toBe('select * from big where score = 7919')
    },
  )

  test('a live query and a live table follow the writes of another client', async () => {
    await client.execute(`create table job (id integer primary key, state text, cost real, data blob);
      insert into job values (1, 'new', 2.0, x'00ff')`)
    await using tab = await openAsAdmin('Query')
    await tab.page.getByLabel('Database', { exact: true }).selectOption('shop')
    await tab.page.waitForResponse(/\/d\/shop\//)
    const editor = tab.page.getByRole('textbox', { name: 'SQL' })
    const toggle = (): Promise<void> => tab.page.getByRole('switch', { name: 'Live' }).click()
    await editor.fill('insert into job (id) values (7)')
    await toggle()
    await toggle()
    await editor.fill('select * from job order by id desc')
    await tab.click('Run')
    const first = await tab.row(1)
    expect(first[0]).toBe('1')
    await toggle()
    await tab.see(/Live, updated/)
    expect(await tab.row(1)).toEqual(first)
    await client.execute(`insert into job (id, state) values (9223372036854775807, '${MARKUP}')`)
    await tab.see('2 rows')
    expect((await tab.row(1)).slice(0, 2)).toEqual(['9223372036854775807', MARKUP])
    await tab.audit()
    await client.execute('alter table job rename to task')
    await tab.see('no such table: job')

    await tab.follow('Databases')
    await tab.follow('shop')
    await tab.follow('task')
    await tab.see('2 rows')
    await toggle()
    await tab.see(/Live, updated/)
    await client.execute("update task set state = 'done' where id = 1")
    await tab.see('done')
    await client.execute('delete from task')
    await tab.see('No rows')
    await toggle()
    await client.execute('drop table task')
  })

  test('the member list is not clipped on a laptop', async () => {
    await using tab = await openAsAdmin('Cluster')
    const button = tab.page.getByRole('button', { name: /^Make leader/ }).first()
    for (const width of [1280, 1440, 1700]) {
      await tab.page.setViewportSize({ width, height: 800 })
      const [inner, outer] = [
        await button.boundingBox(),
        await tab.page.locator('.overview').boundingBox(),
      ]
      expect(inner!.x + inner!.width).toBeLessThanOrEqual(outer!.x + outer!.width)
    }
  })

  test('statement statistics are sorted, explained and reset', { tags: ['nightly'] }, async () => {
    for (let i = 0; i < 300; i++) await client.query(`select count(*) as often from "${MARKUP}"`)
    await using tab = await openAsAdmin('Statements')
    await tab.page.getByLabel('Sort by').selectOption('calls')
    await tab.page.getByLabel('Database').selectOption('shop')
    const row = tab.page.getByRole('row').filter({ hasText: 'as often' })
    await row.getByRole('cell', { name: '300', exact: true }).first().waitFor()
    await tab.audit()
    await row.getByRole('button', { name: 'Details' }).click()
    expect(await tab.dialog.getByLabel('Query plan').textContent()).toContain(`SCAN ${MARKUP}`)
    await tab.press('Escape')
    await tab.click('Reset')
    await tab.confirm('Reset statistics')
    await tab.see('No statements')
    expect(tab.errors).toEqual([])
  })

  test('a transaction is found and cancelled', { tags: ['nightly'] }, async () => {
    await using tab = await openAsAdmin('Activity')
    const transaction = await client.begin({ timeoutMs: 60_000 })
    await transaction.execute(`delete from "${MARKUP}"`)
    await tab.see(`delete from`)
    await tab.audit()
    await tab.click(/^Cancel transaction/)
    await tab.confirm('Cancel transaction')
    await expect(transaction.commit()).rejects.toMatchObject({ code: 'CANCELLED' })
  })

  test('a migration shows its name and its statement', { tags: ['nightly'] }, async () => {
    await using tab = await openAsAdmin('Activity')
    const sql = `create table scratch (v); insert into scratch
      with n(i) as (select 1 union all select i + 1 from n) select max(i) from n`
    const migrating = migrate(client, [{ name: '001-endless.sql', sql }], { baseline: 'none' })
    const cancelled = expect(migrating).rejects.toMatchObject({ code: 'CANCELLED' })
    await tab.see('executing statement 2 of 2')
    await tab.see('Migration 001-endless.sql')
    await tab.audit()
    await tab.click(/^Cancel write/)
    await tab.confirm('Cancel write')
    await cancelled
  })

  test(
    'a database is exported, imported and dropped, and comes back as of a second',
    { tags: ['nightly'] },
    async () => {
      await using tab = await openAsAdmin('Databases')
      await tab.click('New database')
      await tab.dialog.getByLabel('Name').fill('notes')
      await tab.confirm('Create')
      await client.database('notes').execute("create table note as select 'precious' as text")
      await tab.click('Export notes')
      const buffer = await tab.download(() => tab.confirm('Download'))
      await tab.audit()
      await tab.click('Import')
      const inWalMode = { name: 'again.db', mimeType: '', buffer: buffer.fill(2, 18, 20) }
      await tab.dialog.getByLabel('File').setInputFiles(inWalMode)
      await tab.see('This database is in WAL mode')
      await tab.dialog.getByRole('checkbox').check()
      await tab.confirm('Import')
      const again = client.database('again')
      expect(await again.query('select * from note')).toEqual([{ text: 'precious' }])

      const secondMs = Math.ceil(Date.now() / 1000) * 1000
      await expect.poll(() => Date.now()).toBeGreaterThan(secondMs)
      await again.execute('delete from note')
      await tab.click('Drop again')
      expect(await tab.dialog.getByRole('button', { name: 'Drop database' }).isDisabled()).toBe(
        true,
      )
      await tab.dialog.getByRole('textbox').fill('again')
      await tab.confirm('Drop database')

      const archive = await openArchive(pathToFileURL(join(directory, 'archive')).href)
      const archived = async () => (await archive.list()).flatMap(({ databases }) => databases)
      await expect
        .poll(archived)
        .toContainEqual(expect.objectContaining({ name: 'again', dropped: true }))
      await tab.follow('Archive')
      await tab.see('dropped')
      await tab.audit()
      await tab.click('Restore as of… again')
      await tab.dialog.getByRole('slider').fill(`${secondMs / 1000}`)
      await tab.audit()
      await tab.confirm('Restore')
      expect(await tab.row(1)).toEqual(['precious'])
    },
  )

  test(
    'a principal gets a role and a token, which is then revoked',
    { tags: ['nightly'] },
    async () => {
      await using tab = await openAsAdmin('Access')
      await tab.click('New principal')
      await tab.dialog.getByLabel('Name').fill('reports')
      await tab.dialog.locator('[name=database]').selectOption('shop')
      await tab.changeAccess('Create')
      await tab.click('New token for reports')
      await tab.click('Create token')
      const token = await tab.dialog.getByRole('textbox', { name: 'Token' }).inputValue()
      const me = () =>
        fetch(`${gateway.url}/api/me`, { headers: { authorization: `Bearer ${token}` } })
      expect(await (await me()).json()).toMatchObject({
        grants: [{ database: 'shop', role: 'read' }],
      })
      await tab.confirm('Close')
      await tab.audit()
      const { id } = (await cluster.access.tokens()).at(-1)!
      await tab.click(`Revoke token ${id}`)
      await tab.confirm('Revoke token')
      await expect.poll(async () => (await me()).status).toBe(401)
    },
  )

  test(
    'a principal gets some columns of a table, and sees only those',
    { tags: ['nightly'] },
    async () => {
      await using tab = await openAsAdmin('Access')
      await tab.click('New principal')
      await tab.dialog.getByLabel('Name', { exact: true }).fill('support')
      await tab.dialog.locator('[name=database]').selectOption('shop')
      await tab.dialog.getByLabel('Table or view').selectOption('big')
      await tab.dialog.getByLabel('score').uncheck()
      await tab.audit()
      await tab.changeAccess('Create')
      await tab.click('Statement auditing for support: Off')
      await tab.confirm('Turn on')
      expect((await cluster.access.principals()).at(-1)).toMatchObject({
        audit: true,
        tableGrants: [{ table: 'big', role: 'read', columns: ['id', 'label'] }],
      })

      const { token } = await cluster.access.createToken('support')
      await using own = await ConsoleTab.open(browser, `${gateway.url}/console/#token=${token}`)
      await own.follow('Databases')
      await own.page.getByRole('link', { name: 'shop' }).first().click()
      expect(await own.row(1)).toEqual(['1', 'row 1'])
      expect(await own.page.getByRole('link', { name: 'few' }).count()).toBe(0)
      await tab.click('Revoke the roles on shop.big from support')
      await tab.changeAccess('Revoke')
      expect((await cluster.access.principals()).at(-1)).not.toHaveProperty('tableGrants')
    },
  )

  test(
    'the leadership is transferred, and the picture follows a killed leader and a lost majority',
    { tags: ['nightly'] },
    async () => {
      await using tab = await openAsAdmin('Cluster')
      const leaderId = await cluster.waitForLeader()
      const i = nodes.findIndex(({ ready }) => ready.nodeId !== leaderId)
      const picture = (name: string) => tab.page.getByRole('img', { name }).waitFor()
      await tab.click(`Make leader: ${MARKUP}${i}`)
      await tab.confirm('Transfer leadership')
      await picture(`${MARKUP}${i}: leader`)
      await tab.page.locator('.chart', { hasText: /Memory.*MiB/ }).waitFor()
      await tab.audit()

      await nodes[i]!.kill()
      await picture(`${MARKUP}${i}: unreachable`)
      await picture(': leader')
      await tab.see('one more voter failure would stop all writes')
      await tab.audit()
      await tab.follow('Activity')
      await tab.see(`This list is incomplete: no response from node ${nodes[i]!.ready.nodeId}`)
      await tab.follow('Databases')
      await tab.follow('shop')
      await tab.row(1)

      await tab.follow('Cluster')
      await nodes[(i + 1) % 3]!.kill()
      await tab.see('No leader')
      await tab.page.reload()
      await tab.see('there is no leader: the cluster cannot accept writes')
    },
  )
})
