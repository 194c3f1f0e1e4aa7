export { type ExclusiveOptions, type Exclusivity, runExclusively } from './run-exclusively.ts'
