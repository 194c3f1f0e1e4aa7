import {
  type CheckedMutation,
  defineMutations,
  mutation,
  type MutationFunction,
} from '@quorumlite/sync'
import { z } from 'zod'

const Line = z.object({
  id: z.string(),
  title: z.string(),
  count: z.number(),
  price: z.number(),
  unit: z.string(),
})

/** The mutations of the service under attack. */
export const mutations: { order: CheckedMutation; add: MutationFunction<void> } = defineMutations({
  order: mutation(z.array(Line).max(100), () => Promise.resolve()),
  add: (tx) => tx.execute('insert into note values (0)'),
})
