// Works around two differences between Wine 8 and Windows. Every process under Wine preloads it.

const { connect, Server, Socket } = require('node:net')

// Wine rejects the TCP keepalive options that `fetch` sets, which fails the connection.
Socket.prototype.setKeepAlive = function () {
  return this
}

// Windows lets only one server listen on a named pipe, and a node relies on that to lock its data
// directory. Wine allows several.
// oxlint-disable-next-line typescript/unbound-method
const { listen } = Server.prototype

Server.prototype.listen = function (...args) {
  const path = args[0]?.path
  if (!path) return listen.apply(this, args)
  const probe = connect(path, () => {
    probe.destroy()
    this.emit('error', Object.assign(new Error(`${path} is in use`), { code: 'EADDRINUSE' }))
  })
  probe.on('error', () => listen.apply(this, args))
  return this
}
