// A stand-in for the DNS of Kubernetes, which is preloaded into all threads of a local pod. The
// file $CLUSTER_DNS has the IP addresses of each name as JSON, and is read at every lookup.
const dns = require('node:dns/promises')
const { readFileSync } = require('node:fs')
const { syncBuiltinESMExports } = require('node:module')
const { isIP } = require('node:net')

const { lookup } = dns
dns.lookup = async (name, options) => {
  if (isIP(name)) return lookup(name, options)
  const addresses = JSON.parse(readFileSync(process.env.CLUSTER_DNS, 'utf8'))[name] ?? []
  if (addresses.length === 0) throw Object.assign(new Error(name), { code: 'ENOTFOUND' })
  return addresses.map((address) => ({ address, family: 4 }))
}
syncBuiltinESMExports()
