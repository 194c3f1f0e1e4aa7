import { useNode } from './scenario.js'

await useNode()
console.log('works')
