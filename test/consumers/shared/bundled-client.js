import { useNode } from './scenario.js'

const { connect } = await import(process.argv[2])
await useNode(connect)
console.log('works')
