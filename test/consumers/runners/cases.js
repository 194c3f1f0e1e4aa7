// What has to work under every test runner, with real and with fake timers.

import { useNode } from './scenario.js'

export const CASES = [['open and connect', () => useNode()]]
