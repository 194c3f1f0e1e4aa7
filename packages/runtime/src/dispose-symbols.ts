// Node 20 defines these symbols only in its main context, not in those that Jest and Vitest's
// `vmThreads` create for a test. They have to exist before a class with such a method is evaluated,
// so `client` and `node` import this package first.

const symbols = Symbol as { dispose?: symbol; asyncDispose?: symbol }

symbols.dispose ??= Symbol.for('nodejs.dispose')
symbols.asyncDispose ??= Symbol.for('nodejs.asyncDispose')
