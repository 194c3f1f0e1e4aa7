// Lets `process.dlopen` load an object with the shape of node-sqlite3's addon, which `npm ci` does not
// install. test/adapters/orms/register.test.js and test/applications use the real one.

const { EventEmitter } = require('node:events')

const dlopen = process.dlopen.bind(process)
process.dlopen = (module, file, ...rest) => {
  if (file !== 'stand-in.node') return dlopen(module, file, ...rest)
  module.exports = {
    Database: EventEmitter,
    Statement: EventEmitter,
    Backup: EventEmitter,
    OPEN_READONLY: 1,
  }
}
