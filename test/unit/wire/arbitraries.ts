// Random messages of every kind, for properties of all codecs.

export * from './arbitraries/client.ts'
export * from './arbitraries/fields.ts'
export * from './arbitraries/frames.ts'
export * from './arbitraries/log.ts'
