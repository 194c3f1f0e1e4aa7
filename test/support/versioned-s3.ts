// A versioned bucket: it counts the versions of each key, and its listings pay for delete markers.

import type { Clock } from '@quorumlite/runtime'
import type { FakeS3 } from './fake-s3.ts'

const DAY_MS = 86_400_000

export class VersionedS3 {
  /** The delete markers, with the time of the deletion. */
  readonly markers: Map<string, number> = new Map()
  /** The number of times that listings have passed a marker. */
  passedMarkers = 0
  requests = 0
  readonly #s3: FakeS3
  readonly #clock: Clock
  readonly #markersPerPage: number

  /** A page of a listing ends, even if it is empty, when it has passed `markersPerPage` markers. */
  constructor(s3: FakeS3, clock: Clock, markersPerPage: number) {
    this.#s3 = s3
    this.#clock = clock
    this.#markersPerPage = markersPerPage
  }

  get options(): FakeS3['options'] {
    return { ...this.#s3.options, fetch: this.#fetch }
  }

  /** The most versions that any key has ever had. */
  get versionsMax(): number {
    const counts = new Map<string, number>()
    for (const key of this.#s3.created) counts.set(key, (counts.get(key) ?? 0) + 1)
    return Math.max(...counts.values())
  }

  /** Applies a lifecycle rule. S3 removes a marker in the daily run after its last version is gone. */
  expire(noncurrentDays: number): void {
    const beforeMs = this.#clock.wallMs() - (noncurrentDays + 1) * DAY_MS
    for (const [key, timeMs] of this.markers) if (timeMs < beforeMs) this.markers.delete(key)
  }

  readonly #fetch: FakeS3['fetch'] = async (address, init) => {
    const { pathname, searchParams } = new URL(address)
    const key = decodeURIComponent(pathname).slice('/bucket/'.length)
    this.requests++
    if (searchParams.has('list-type')) return this.#list(searchParams)
    const response = await this.#s3.fetch(address, init)
    if (this.#s3.objects.has(key)) this.markers.delete(key)
    else if (init.method === 'DELETE' && response.ok) this.markers.set(key, this.#clock.wallMs())
    return response
  }

  /** A common prefix is listed when the scan reaches a current object in it, and is then skipped. */
  #list(query: URLSearchParams): Response {
    const prefix = query.get('prefix') ?? ''
    const start = query.get('continuation-token') ?? query.get('start-after') ?? ''
    const keys = [...this.#s3.objects.keys(), ...this.markers.keys()]
    let [xml, passed, listed] = ['', 0, start.endsWith('/') ? start : '']
    for (const key of keys.filter((it) => it.startsWith(prefix) && it > start).toSorted()) {
      if (listed && key.startsWith(listed)) continue
      const common = key.slice(0, key.indexOf('/', prefix.length) + 1)
      if (this.markers.has(key)) {
        this.passedMarkers++
        if (++passed < this.#markersPerPage) continue
        xml += `<NextContinuationToken>${key}</NextContinuationToken>`
        break
      }
      if (common) xml += `<CommonPrefixes><Prefix>${(listed = common)}</Prefix></CommonPrefixes>`
      else xml += `<Contents><Key>${key}</Key></Contents>`
    }
    return new Response(`<ListBucketResult>${xml}</ListBucketResult>`)
  }
}
