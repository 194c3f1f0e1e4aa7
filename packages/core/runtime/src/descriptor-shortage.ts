// File descriptors are shared with the service that embeds a node, which can use them all up at any
// time. Such a shortage says nothing about the disk or its data, and usually passes.

import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import { AGAIN, retry } from './browser/retry.ts'
import { systemClock } from './clock.ts'

export const DESCRIPTOR_HINT =
  'The process has run out of file descriptors. Raise its limit (ulimit -n, or LimitNOFILE with systemd), and check the service for leaked files and sockets.'

/** A node holds about 50 descriptors, and opens a few more for a moment while it starts. */
const SPARE_DESCRIPTORS = 64
const POLL_MS = 100

/**
 * EMFILE and ENFILE, as Node.js names them, and as strerror(3) of glibc, musl and macOS describes
 * them. LevelDB reports only the description, and an error from another thread only has its message.
 */
const SHORTAGE = /\bE[MN]FILE\b|Too many open files|No file descriptors available/i

/** Whether this error, or one of its causes, says that no file descriptor was available. */
export function isDescriptorShortage(error: unknown): boolean {
  return (
    error instanceof Error && (SHORTAGE.test(error.message) || isDescriptorShortage(error.cause))
  )
}

/**
 * Whether starting a thread or a node may have failed for lack of descriptors. The error alone does
 * not tell, because Node.js reports a package whose manifest it cannot open as missing.
 */
export function lacksDescriptors(error: unknown): boolean {
  return isDescriptorShortage(error) || !hasSpareDescriptors()
}

function hasSpareDescriptors(): boolean {
  const opened: number[] = []
  try {
    while (opened.length < SPARE_DESCRIPTORS) opened.push(openSync(devNull, 'r'))
    return true
  } catch (error) {
    return !isDescriptorShortage(error)
  } finally {
    for (const descriptor of opened) closeSync(descriptor)
  }
}

/** Resolves when the process has enough descriptors to start a node, or when `signal` aborts. */
export async function whenDescriptorsAreSpare(signal: AbortSignal): Promise<void> {
  await retry(({ failures }) => (failures > 0 && hasSpareDescriptors()) || AGAIN, {
    clock: systemClock,
    backoff: POLL_MS,
    signal,
  })
}

/**
 * Repeats `open` until it gets its descriptors, and blocks the thread meanwhile, as a slow disk
 * would. The service's own thread must not call this, because it has to release them.
 */
export function blockDuringShortage<T>(open: () => T): T {
  for (;;) {
    try {
      return open()
    } catch (error) {
      if (!isDescriptorShortage(error)) throw error
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS)
    }
  }
}
