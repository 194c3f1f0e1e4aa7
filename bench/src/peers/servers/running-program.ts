import { Subprocess } from '@quorumlite/harness/subprocess'
import { untilSucceeds } from '@quorumlite/harness/wait'

/** A program of a peer, such as `postgres` or `etcd`. */
export class RunningProgram extends Subprocess {
  /** Repeats `attempt` until it does not throw, while the program runs. */
  async until<T>(attempt: () => Promise<T>): Promise<T> {
    const result = await untilSucceeds(
      async () => this.running && { value: await attempt() },
    ).catch((cause: unknown) => Promise.reject(this.error('is not ready', cause)))
    if (!result) throw this.error(`exited with ${await this.closed}`)
    return result.value
  }

  /** Also waits for the program's own child processes, which have inherited its output. */
  override async [Symbol.asyncDispose](): Promise<void> {
    await this.kill()
    await this.closed
  }
}
