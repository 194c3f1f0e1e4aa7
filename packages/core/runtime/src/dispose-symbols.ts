// Defines `Symbol.dispose` and `Symbol.asyncDispose` where they are missing. Node 20 defines them
// only in its main context, not in the contexts that Jest and Vitest's `vmThreads` create for a
// test. They have to exist before a class with such a method is evaluated, so the packages `client`
// and `node` import this package first.

const symbols = Symbol as { dispose?: symbol; asyncDispose?: symbol }

symbols.dispose ??= Symbol.for('nodejs.dispose')
symbols.asyncDispose ??= Symbol.for('nodejs.asyncDispose')
