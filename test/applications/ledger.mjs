// Writes to an application, remembers what it has acknowledged, and compares that with its files.

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import { query } from './machines.mjs'

const UPLOAD_BYTES = [300, 4096, 20_000, 150_000]

export class Ledger {
  acknowledged = new Set()
  /** The keys of the requests that have failed. They may be stored or not. */
  #uncertain = new Set()
  #count = 0
  #app
  #session

  constructor(app, session) {
    this.#app = app
    this.#session = session
  }

  /** Writes a row with a new key. Every fifth is an upload. */
  async add(machine) {
    const isUpload = this.#count % 5 === 0
    const key = `key-${this.#count++}`
    this.#uncertain.add(key)
    if (isUpload) await this.#app.upload(machine, this.#session, key, contentOf(key))
    else await this.#app.write(machine, this.#session, key)
    this.#uncertain.delete(key)
    this.acknowledged.add(key)
  }

  /** Checks the rows in `directory`, and downloads the file of each upload from one of `machines`. */
  async verify(directory, machines) {
    const select = (sql, file = this.#app.database(this.#session)) =>
      query(join(directory, file), sql)
    assert.deepEqual(select('pragma integrity_check'), [{ integrity_check: 'ok' }])

    const uploads = this.#app.uploads(select)
    const keys = [...this.#app.rows(select), ...uploads].map(({ key }) => key)
    const faults = {
      lost: [...this.acknowledged].filter((key) => !keys.includes(key)),
      doubled: keys.filter((key, index) => keys.indexOf(key) !== index),
      unexpected: keys.filter((key) => !this.acknowledged.has(key) && !this.#uncertain.has(key)),
    }
    assert.deepEqual(faults, { lost: [], doubled: [], unexpected: [] })

    for (const [index, upload] of uploads.entries()) {
      const machine = machines[index % machines.length]
      const { bytes } = await this.#app.download(machine, this.#session, upload)
      assert(bytes.equals(contentOf(upload.key)), `the file of ${upload.key} differs`)
    }
    for (const machine of machines) await this.#app.read(machine, this.#session)
    return `${this.acknowledged.size} acknowledged writes are stored once, and ${uploads.length} uploads have their files`
  }
}

function contentOf(key) {
  const outputLength = UPLOAD_BYTES[Number(key.split('-')[1]) % UPLOAD_BYTES.length]
  return createHash('shake128', { outputLength }).update(key).digest()
}
