// Preloaded into all threads of a supervisor. The message `{ ports, isSilent }` of its parent cuts
// the TCP connections from or to these ports, now and later. They are reset, or with `isSilent`
// their data is delayed until the partition ends, as if packets were dropped.

const { subscribe } = require('node:diagnostics_channel')
const { BroadcastChannel, isMainThread } = require('node:worker_threads')

let partition = { ports: [], isSilent: false }
const sockets = new Set()
/** What has arrived at each silent socket. */
const delayed = new WeakMap()

function apply(socket) {
  const isCut = partition.ports.some((it) => it === socket.localPort || it === socket.remotePort)
  const chunks = delayed.get(socket)
  if (isCut && !partition.isSilent) {
    socket.destroy(Object.assign(new Error('cut off'), { code: 'ECONNRESET' }))
  } else if (isCut && !chunks) {
    delayed.set(socket, [])
    socket.push = (chunk) => delayed.get(socket).push(chunk)
    socket.cork()
  } else if (!isCut && chunks) {
    delayed.delete(socket)
    delete socket.push
    socket.uncork()
    for (const chunk of chunks) socket.push(chunk)
  }
}

function add(socket) {
  sockets.add(socket)
  socket.on('error', () => undefined).once('close', () => sockets.delete(socket))
  apply(socket)
}
subscribe('net.client.socket', ({ socket }) => socket.once('connect', () => add(socket)))
subscribe('net.server.socket', ({ socket }) => add(socket))

function change(next) {
  partition = next
  sockets.forEach(apply)
}

const threads = new BroadcastChannel('partition')
threads.onmessage = ({ data }) => change(data)
threads.unref()

if (isMainThread) {
  process.on('message', (next) => {
    threads.postMessage(next)
    change(next)
    process.send('changed')
  })
  // A supervisor must not outlive its test.
  process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'))
  process.channel.unref()
}
