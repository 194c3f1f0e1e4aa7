// What the bundle of libp2p calls instead of the global functions of these names.

export function queueMicrotask(callback) {
  void Promise.resolve().then(callback)
}

export function withResolvers() {
  let resolve, reject
  const promise = new Promise((onResolve, onReject) => {
    resolve = onResolve
    reject = onReject
  })
  return { promise, resolve, reject }
}
