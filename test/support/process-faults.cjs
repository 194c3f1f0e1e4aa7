// Preloaded into all threads of a process. It obeys messages on the channel `faults`:
// `{ isCutOff }` resets all TCP connections, now and later, as a firewall may, and
// `{ wallOffsetMs }` shifts the wall clock.
const { subscribe } = require('node:diagnostics_channel')
const { BroadcastChannel } = require('node:worker_threads')

const state = { isCutOff: false, wallOffsetMs: 0 }
const sockets = new Set()

const { now } = Date
Date.now = () => now() + state.wallOffsetMs

const reset = (socket) =>
  socket.destroy(Object.assign(new Error('cut off'), { code: 'ECONNREFUSED' }))

function onSocket({ socket }) {
  socket.on('error', () => undefined)
  if (state.isCutOff) return process.nextTick(reset, socket)
  sockets.add(socket)
  socket.once('close', () => sockets.delete(socket))
}
subscribe('net.client.socket', onSocket)
subscribe('net.server.socket', onSocket)

const faults = new BroadcastChannel('faults')
faults.onmessage = ({ data }) => {
  Object.assign(state, data)
  if (state.isCutOff) sockets.forEach(reset)
}
faults.unref()
