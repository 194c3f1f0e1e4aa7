import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import { text } from 'node:stream/consumers'

/** Sends a request on a new connection, and returns the body of a response with the status 200. */
export async function post(
  url: string,
  body = '',
  options: https.RequestOptions = {},
): Promise<string> {
  const send = url.startsWith('https:') ? https.request : http.request
  const request = send(url, { ...options, method: 'POST', agent: false })
  request.end(body)
  const [response] = (await once(request, 'response')) as [http.IncomingMessage]
  const answer = await text(response)
  if (response.statusCode !== 200) throw new Error(`${url}: ${response.statusCode} ${answer}`)
  return answer
}
