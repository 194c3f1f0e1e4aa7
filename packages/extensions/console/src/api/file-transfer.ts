import type { Gateway } from './gateway.ts'
import { noResponse } from './gateway-error.ts'

/** Receives the completed fraction of a transfer, from 0 to 1. */
type OnProgress = (share: number) => void

export async function exportDatabase(
  gateway: Gateway,
  name: string,
  onProgress: OnProgress,
): Promise<Blob> {
  const response = await gateway.fetch('GET', ['api', 'databases', name, 'file'], {
    timeoutMs: Infinity,
  })
  const total = Number(response.headers.get('content-length'))
  let received = 0
  const counter = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, controller) {
      onProgress((received += chunk.length) / total)
      controller.enqueue(chunk)
    },
  })
  // The file is collected in a blob, because a browser keeps a large blob on disk.
  return new Response(response.body!.pipeThrough(counter)).blob().catch(() => {
    throw noResponse(false)
  })
}

/** Uploads an SQLite file as a database. */
export async function importDatabase(
  gateway: Gateway,
  { name, file, replace }: { name: string; file: Blob; replace: boolean },
  onProgress: OnProgress,
): Promise<void> {
  const url = gateway.urlOf(['api', 'databases', name, 'file'])
  url.searchParams.set('replace', String(replace))
  await upload(
    gateway,
    'PUT',
    url,
    (await isInWalMode(file)) ? inRollbackMode(file) : file,
    onProgress,
  )
}

/** The query parameters of the CSV endpoint. */
export type CsvOptions = Readonly<
  Record<
    string,
    string | number | boolean | (string | number)[] | Record<string, string> | undefined
  >
>

export interface CsvResult {
  readonly created: boolean
  readonly rows: number
  readonly skippedLines: number
  readonly emptyRows: number
  readonly columns: { name: string; type: string; samples?: { text: string; stored: string }[] }[]
  readonly questions?: {
    line: number
    problem: string
    answers: { options: CsvOptions; effect: string }[]
  }[]
}

/** Uploads a CSV file into a table. Only a dry run can be aborted. */
export async function loadCsv(
  gateway: Gateway,
  { database, file, options }: { database: string; file: Blob; options: CsvOptions },
  onProgress: OnProgress,
  dryRun?: AbortSignal,
): Promise<CsvResult> {
  const url = gateway.urlOf(['api', 'databases', database, 'csv'], dryRun && { dryRun: 'true' })
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined) continue
    url.searchParams.set(name, typeof value === 'string' ? value : JSON.stringify(value))
  }
  return JSON.parse(await upload(gateway, 'POST', url, file, onProgress, dryRun)) as CsvResult
}

/** Uses XMLHttpRequest, because `fetch` does not report the progress of an upload. */
async function upload(
  gateway: Gateway,
  method: string,
  url: URL,
  body: Blob,
  onProgress: OnProgress,
  dryRun?: AbortSignal,
): Promise<string> {
  const request = new XMLHttpRequest()
  request.open(method, url)
  for (const [header, value] of Object.entries(gateway.headers(!dryRun)))
    request.setRequestHeader(header, value)
  let onEvent = (): void => undefined
  request.upload.onprogress = ({ loaded, total }) => {
    onProgress(loaded / total)
    onEvent()
  }
  request.onloadend = () => onEvent()
  dryRun?.addEventListener('abort', () => request.abort())
  request.send(body)
  try {
    while (request.readyState !== request.DONE)
      await gateway.liveness.wait(new Promise<void>((resolve) => (onEvent = resolve)), Infinity)
  } catch {
    request.abort()
  }
  if (request.status === 0) throw noResponse(!dryRun)
  if (request.status !== 200) throw gateway.toError(request.status, request.responseText)
  return request.responseText
}

/**
 * The two bytes at this offset of an SQLite file are both 1 in rollback journal mode, and both 2 in
 * WAL mode. https://sqlite.org/fileformat.html
 */
const VERSIONS_OFFSET = 18

export async function isInWalMode(file: Blob): Promise<boolean> {
  const versions = await file.slice(VERSIONS_OFFSET, VERSIONS_OFFSET + 2).arrayBuffer()
  return new Uint8Array(versions).join() === '2,2'
}

function inRollbackMode(file: Blob): Blob {
  const [before, after] = [file.slice(0, VERSIONS_OFFSET), file.slice(VERSIONS_OFFSET + 2)]
  return new Blob([before, Uint8Array.of(1, 1), after])
}

export function saveFile(name: string, content: Blob): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(content)
  link.download = name
  link.click()
  // The URL is revoked later, because the download starts only after the current task.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000)
}
