import { appendFileSync } from 'node:fs'
import type { Reporter, SerializedError, TestCase, TestModule } from 'vitest/node'

const SLOWEST_FILES = 40
const ERROR_CHARACTERS_MAX = 800

/**
 * Prints the seed of a run, and the tests that did not run. Under .ci/checks.sh, which prints both
 * for all checks together, it appends a line for each test to the file QL_RESULTS instead,
 * and prints the files that took longest.
 */
export class RunReporter implements Reporter {
  readonly #resultsFile = process.env['QL_RESULTS']

  onTestRunStart(): void {
    if (this.#resultsFile) return
    console.log(`QL_SEED=${process.env['QL_SEED']} repeats this run.`)
  }

  /** Vitest prints errors only at the end, so a run of hours that is cut off would report nothing. */
  onTestCaseResult(test: TestCase): void {
    if (!this.#resultsFile) return
    for (const error of test.result().errors ?? []) {
      console.log(`${outcomeLine(test)}${error.stack ?? error.message}`)
    }
  }

  onTestModuleEnd(module: TestModule): void {
    if (this.#resultsFile) appendFileSync(this.#resultsFile, outcomeLines(module).join(''))
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly SerializedError[]): void {
    if (this.#resultsFile) {
      appendFileSync(this.#resultsFile, unhandledErrors.map(unhandledErrorLine).join(''))
      return printSlowest(modules)
    }
    const lines = modules.flatMap(outcomeLines)
    process.stdout.write(lines.filter((line) => line.startsWith('not run')).join(''))
  }
}

function outcomeLines(module: TestModule): string[] {
  const tests = [...module.children.allTests()].filter(isMeantToRun)
  // An import or a hook can fail a file without failing any of its tests.
  const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors())
  return [
    ...tests.map(outcomeLine),
    ...tests.flatMap(failureLines),
    ...errors.map((error) => `error: ${module.relativeModuleId}: ${firstLine(error)}\n`),
  ]
}

/** A long log is often cut to its end, so the summary has to say why a test failed. */
function failureLines(test: TestCase): string[] {
  return (test.result().errors ?? []).map((error) => {
    const text = `${error.message} ${error.diff ?? ''}`.replaceAll(/\s+/g, ' ')
    return `error: ${test.module.relativeModuleId}: ${text.slice(0, ERROR_CHARACTERS_MAX)}\n`
  })
}

function unhandledErrorLine(error: SerializedError): string {
  const file = typeof error['VITEST_TEST_PATH'] === 'string' ? error['VITEST_TEST_PATH'] : 'a test'
  return `error: unhandled in ${file}: ${firstLine(error)}\n`
}

function firstLine({ message }: SerializedError): string {
  return message.split('\n', 1)[0]!
}

function outcomeLine(test: TestCase): string {
  const { state } = test.result()
  const outcome = state === 'passed' || state === 'failed' ? state : 'not run'
  return `${outcome}: ${test.module.relativeModuleId} > ${test.fullName.replaceAll('\n', ' ')}\n`
}

/** .ci/run leaves out the tests with the tag `nightly` on purpose. */
function isMeantToRun(test: TestCase): boolean {
  return !test.tags.includes('nightly') || test.result().state !== 'skipped'
}

/** The time of a file includes its imports. Files run side by side, so the sum exceeds the time of the run. */
function printSlowest(modules: readonly TestModule[]): void {
  const files = modules.map((module) => {
    const { prepareDuration, setupDuration, collectDuration, duration } = module.diagnostic()
    const seconds = (prepareDuration + setupDuration + collectDuration + duration) / 1000
    return { name: module.relativeModuleId, seconds }
  })
  const totalSeconds = files.reduce((sum, { seconds }) => sum + seconds, 0)
  console.log(`${files.length} files took ${totalSeconds.toFixed(0)} s together. The slowest:`)
  files.sort((a, b) => b.seconds - a.seconds)
  for (const { name, seconds } of files.slice(0, SLOWEST_FILES)) {
    console.log(`${seconds.toFixed(1).padStart(7)} s  ${name}`)
  }
}
