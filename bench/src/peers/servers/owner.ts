import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'

/** Disposes of what it owns, the latest first. Node 20 has no `AsyncDisposableStack`. */
export class Owner implements AsyncDisposable {
  readonly #owned: AsyncDisposable[] = []

  use<T extends AsyncDisposable>(resource: T): T {
    this.#owned.push(resource)
    return resource
  }

  makeDirectory(name: string): string {
    const directory = makeDirectory(name)
    this.use({ [Symbol.asyncDispose]: async () => removeDirectory(directory) })
    return directory
  }

  async [Symbol.asyncDispose](): Promise<void> {
    while (this.#owned.length > 0) await this.#owned.pop()![Symbol.asyncDispose]()
  }
}
