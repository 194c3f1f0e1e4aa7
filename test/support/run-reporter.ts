import { appendFileSync } from 'node:fs'
import type { Reporter, TestModule } from 'vitest/node'

/**
 * Prints the seed of a run, and the tests that did not run. Under .ci/checks.sh, which prints both
 * for all checks together, it appends a line for each test to the file QUORUMLITE_RESULTS instead.
 */
export class RunReporter implements Reporter {
  readonly #resultsFile = process.env['QUORUMLITE_RESULTS']

  onTestRunStart(): void {
    if (this.#resultsFile) return
    console.log(`QUORUMLITE_SEED=${process.env['QUORUMLITE_SEED']} repeats this run.`)
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    const lines = modules.flatMap(({ children, relativeModuleId }) =>
      [...children.allTests()].map((test) => {
        const { state } = test.result()
        const outcome = state === 'passed' || state === 'failed' ? state : 'not run'
        return `${outcome}: ${relativeModuleId} > ${test.fullName.replaceAll('\n', ' ')}\n`
      }),
    )
    if (this.#resultsFile) appendFileSync(this.#resultsFile, lines.join(''))
    else process.stdout.write(lines.filter((line) => line.startsWith('not run')).join(''))
  }
}
