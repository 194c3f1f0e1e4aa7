// Makes quorumlite.wasm trap on marked statements, in each thread that loads this file (`node --require`).
//
//   datetime('now') /* trap in sqlite */   while the statement runs
//   /* trap in store */                    where no single connection can be blamed, as after a failed assertion of the page store
const { Instance, RuntimeError } = WebAssembly

WebAssembly.Instance = function (module, { env }) {
  if (!env.watchdog) return new Instance(module, { env })
  let isArmed = false
  const now = () => {
    if (!isArmed) return env.now()
    isArmed = false
    throw new RuntimeError('injected trap')
  }
  const { exports } = new Instance(module, { env: { ...env, now } })
  const ql_prepare = (connection, sql, bytes, flags, out) => {
    const text = Buffer.from(env.memory.buffer, sql >>> 0, bytes)
    if (text.includes('trap in store')) throw new RuntimeError('injected trap')
    isArmed ||= text.includes('trap in sqlite')
    return exports.ql_prepare(connection, sql, bytes, flags, out)
  }
  return { exports: { ...exports, ql_prepare } }
}
