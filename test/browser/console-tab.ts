import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import axe from 'axe-core'
import { type Browser, chromium, type Locator, type Page } from 'playwright-core'
import { expect } from 'vitest'

/** Undefined if it is not installed. */
export const CHROMIUM: string | undefined = process.env['PATH']
  ?.split(delimiter)
  .map((directory) => join(directory, 'chromium'))
  .find((path) => existsSync(path))

export function launchChromium(): Promise<Browser> {
  return chromium.launch({ executablePath: CHROMIUM!, args: ['--disable-gpu', '--disable-quic'] })
}

/** The console, or the documentation site, in a tab of its own. Closing it fails the test if the browser has reported any error. */
export class ConsoleTab implements AsyncDisposable {
  readonly page: Page
  /** Errors of scripts, requests and the content security policy; alerts; requests to other hosts. */
  readonly errors: string[] = []

  static async open(browser: Browser, url: string): Promise<ConsoleTab> {
    const viewport = { width: 1440, height: 900 }
    const tab = new ConsoleTab(await browser.newPage({ viewport, reducedMotion: 'reduce' }), url)
    await tab.page.goto(url)
    return tab
  }

  private constructor(page: Page, url: string) {
    this.page = page
    page.setDefaultTimeout(Number(process.env['QL_BROWSER_TIMEOUT_MS'] ?? 60_000))
    page.on('pageerror', (error) => this.errors.push(String(error.stack)))
    page.on('dialog', (dialog) => this.errors.push(`${dialog.type()}: ${dialog.message()}`))
    page.on('console', (message) => {
      if (['error', 'warning'].includes(message.type()))
        this.errors.push(`${message.text()} at ${message.location().url}`)
    })
    // The browser's own message has only the status, and the body says why a request has failed.
    page.on('response', (response) => {
      if (response.status() < 500) return
      const print = (body: unknown): void =>
        console.log(`${response.status()} for ${response.url()}: ${String(body)}`)
      response.text().then(print, print)
    })
    page.on('request', (request) => {
      if (new URL(request.url()).origin !== new URL(url).origin) this.errors.push(request.url())
    })
  }

  get dialog(): Locator {
    return this.page.getByRole('dialog')
  }

  follow(name: string): Promise<void> {
    return this.page.getByRole('link', { name }).first().click()
  }

  click(name: string | RegExp): Promise<void> {
    return this.page.getByRole('button', { name, exact: true }).click()
  }

  submit(name: string): Promise<void> {
    return this.dialog.getByRole('button', { name, exact: true }).click()
  }

  /** Submits the open dialog, and waits until it has closed. */
  async confirm(name: string): Promise<void> {
    await this.submit(name)
    await this.dialog.waitFor({ state: 'detached' })
  }

  /** Submits a grant or a revocation, and returns the rows of the effective access that follows. */
  async changeAccess(name: string): Promise<string[][]> {
    await this.submit(name)
    const list = this.dialog.getByRole('group', { name: 'Effective access' })
    await list.or(this.dialog.getByText('has no access')).waitFor()
    const rows = await list.locator('tbody tr').all()
    const texts = await Promise.all(rows.map((row) => row.locator('th, td').allTextContents()))
    await this.confirm('Close')
    return texts
  }

  async press(...keys: string[]): Promise<void> {
    for (const key of keys) await this.page.keyboard.press(key)
  }

  /** Presses Tab until an element has the focus. */
  async tabTo(target: Locator): Promise<void> {
    await target.and(this.page.locator(':not(:disabled)')).waitFor()
    const focused = target.and(this.page.locator(':focus'))
    for (let presses = 0; (await focused.count()) === 0; presses++) {
      expect(presses, 'presses of Tab').toBeLessThan(100)
      await this.press('Tab')
    }
  }

  /** Opens a table by way of another page, so that the list of tables is loaded again. */
  async openTable(database: string, table: string): Promise<void> {
    await this.page.evaluate("location.hash = '#/databases'")
    await this.page.getByRole('group', { name: 'Databases' }).waitFor()
    await this.page.evaluate(`location.hash = '#/databases/${database}/${table}'`)
    await this.row(1)
  }

  cell(name: string | RegExp): Locator {
    return this.page.getByRole('gridcell', { name, exact: true })
  }

  async typeInto(cell: string | RegExp, text: string): Promise<void> {
    await this.cell(cell).dblclick()
    await this.page.getByRole('grid').getByRole('textbox').fill(text)
    await this.press('Enter')
  }

  async save(): Promise<void> {
    await this.click('Review and save')
    await this.confirm('Save')
  }

  see(text: string | RegExp): Promise<void> {
    return this.page.getByText(text).filter({ visible: true }).first().waitFor()
  }

  /** The texts of a row of the grid, from 1, when it is loaded. */
  async row(number: number): Promise<string[]> {
    const row = this.page.locator(`[role=row][aria-rowindex="${number + 1}"][aria-busy=false]`)
    await row.waitFor()
    return row.getByRole('gridcell').allTextContents()
  }

  /** The content of the file that an action saves. */
  async download(action: () => Promise<void>): Promise<Buffer> {
    const [download] = await Promise.all([this.page.waitForEvent('download'), action()])
    return readFile(await download.path())
  }

  /**
   * Runs axe-core in both themes, and checks that no text has become an element.
   *
   * @param waitForTheme for a page whose scripts apply the theme, which takes some time
   */
  async audit(waitForTheme?: (colorScheme: 'dark' | 'light') => Promise<void>): Promise<void> {
    if (!(await this.page.evaluate('window.axe !== undefined')))
      await this.page.evaluate(axe.source)
    // Only the contrast depends on the theme.
    for (const [colorScheme, runOnly] of [
      ['dark', ['color-contrast']],
      ['light', undefined],
    ] as const) {
      await this.page.emulateMedia({ colorScheme })
      await waitForTheme?.(colorScheme)
      const options = JSON.stringify({ runOnly, resultTypes: ['violations'], preload: false })
      const violations = await this.page.evaluate<axe.Result[]>(
        `axe.run(${options}).then((it) => it.violations)`,
      )
      const serious = violations.filter(
        ({ impact }) => impact === 'serious' || impact === 'critical',
      )
      const findings = serious.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`))
      expect(findings, colorScheme).toEqual([])
    }
    expect(await this.page.locator('img[onerror]').count()).toBe(0)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.page.close()
    expect(this.errors).toEqual([])
  }
}
