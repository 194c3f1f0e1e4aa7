import { threadId } from 'node:worker_threads'

export const thread = () => threadId
