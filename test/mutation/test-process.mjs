import { once } from 'node:events'
import { createServer } from 'node:net'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { createVitest } from 'vitest/node'

/** A worker of vitest that runs tests on the instrumented sources. It is started again when it has ended. */
export class TestProcess {
  #vitest
  #server
  #worker
  /** The mutant that has changed a constant when the worker loaded its modules. */
  #mutatedConstant

  constructor(vitest, server) {
    this.#vitest = vitest
    this.#server = server
  }

  /** `sources` replace the files with these absolute paths. Nothing is written to the repository. */
  static async open(sources) {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const options = {
      config: false,
      watch: false,
      runner: join(import.meta.dirname, 'serving-runner.mjs'),
      setupFiles: ['test/support/setup.ts'],
      env: { QL_SEED: '1', QL_MUTATION_PORT: String(server.address().port) },
      tags: [{ name: 'nightly' }],
      strictTags: false,
      tagsFilter: ['!nightly'],
      reporters: [{}],
      // The runner finds hangs without the real time, which depends on the load of the machine.
      testTimeout: 0,
      hookTimeout: 0,
      expect: { poll: { timeout: 60_000 } },
    }
    const vitest = await createVitest('test', options, {
      ssr: { resolve: { conditions: ['@quorumlite/source', 'node', 'import', 'default'] } },
      plugins: [{ name: 'mutants', enforce: 'pre', load: (id) => sources[id] }],
    })
    return new TestProcess(vitest, server)
  }

  /** Runs the tests of a file, or those with `testIds`. They have passed if the result has no `errors`. */
  async run(file, { testIds, mutantId, isConstant, cpuMsMax }) {
    const constant = isConstant ? mutantId : undefined
    if (constant !== this.#mutatedConstant) await this.stop()
    this.#mutatedConstant = constant
    const filepath = resolve(file)
    const { socket, answers } = (this.#worker ??= await this.#start(filepath))
    socket.write(`${JSON.stringify({ filepath, testIds, mutantId, cpuMsMax })}\n`)
    const { value } = await answers.next()
    if (value) return JSON.parse(value)
    await this.stop()
    return { tests: [], errors: ['the test hangs, or has ended its process'] }
  }

  /** Ends the worker, so that the next test loads all modules again. */
  async stop() {
    this.#worker?.socket.end()
    await this.#worker?.ended
    this.#worker = undefined
  }

  async close() {
    await this.stop()
    this.#server.close()
    await this.#vitest.close()
  }

  async #start(filepath) {
    const specification = this.#vitest.getRootProject().createSpecification(filepath)
    const ended = this.#vitest.runTestSpecifications([specification])
    const failed = ended.then(({ unhandledErrors: cause }) => {
      throw new Error('the worker of vitest did not start', { cause })
    })
    const [socket] = await Promise.race([once(this.#server, 'connection'), failed])
    return { socket, ended, answers: createInterface(socket)[Symbol.asyncIterator]() }
  }
}
