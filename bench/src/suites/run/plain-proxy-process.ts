// The simplest reverse proxy in Node, as the reference for the gate's CPU time.
// Usage: PORT=8080 node plain-proxy-process.js SERVICE_PORT

import { Agent, createServer, request } from 'node:http'

const target = { host: '127.0.0.1', port: process.argv[2], agent: new Agent({ keepAlive: true }) }

createServer((incoming, response) => {
  const { method, url: path, headers } = incoming
  const outgoing = request({ ...target, method, path, headers }, (answer) =>
    answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
  )
  incoming.pipe(outgoing)
}).listen(Number(process.env['PORT']), '127.0.0.1', () => console.error('the proxy listens'))
